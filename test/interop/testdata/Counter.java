import java.util.Properties;
import java.util.Scanner;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/**
 * An instance of an application that counts the values of the topic "words", and writes every count to "counts".
 * Arguments: bootstrap servers, state directory, the instance's name.
 * It reads commands, and prints a line for each: "classic" or "streams" to start with that protocol, "stop", and "peers".
 */
public class Counter {
    public static void main(String[] args) {
        KafkaStreams streams = null;
        for (Scanner in = new Scanner(System.in); in.hasNext(); System.out.println()) {
            String command = in.next();
            switch (command) {
                case "stop" -> streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
                case "peers" -> System.out.print(streams.state() + " " + streams.metadataForAllStreamsClients().size());
                default -> streams = start(command, args);
            }
        }
        System.exit(0);
    }

    static KafkaStreams start(String protocol, String[] args) {
        Properties p = new Properties();
        p.put("application.id", "counter");
        p.put("bootstrap.servers", args[0]);
        p.put("state.dir", args[1]);
        p.put("application.server", args[2] + ":1");
        p.put("group.protocol", protocol);
        p.put("processing.guarantee", "exactly_once_v2");
        p.put("commit.interval.ms", 500);
        p.put("transaction.timeout.ms", 30000);
        p.put("statestore.cache.max.bytes", 0);
        p.put("default.key.serde", Serdes.StringSerde.class);
        p.put("default.value.serde", Serdes.StringSerde.class);
        StreamsBuilder b = new StreamsBuilder();
        b.<String, String>stream("words").groupBy((key, word) -> word).count().toStream().mapValues(n -> n.toString()).to("counts");
        KafkaStreams streams = new KafkaStreams(b.build(), p);
        streams.setUncaughtExceptionHandler(e -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
            return null;
        });
        streams.start();
        return streams;
    }
}
