import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Members of a group, each with a client of its own. ../foreign.go describes the arguments, the input and the output. */
public class Members {
    static final Set<String> joined = ConcurrentHashMap.newKeySet();

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            if (words[0].equals("join")) {
                joined.add(words[1]);
                new Thread(() -> consume(args[0], args[1], words[1])).start();
            } else {
                joined.remove(words[1]);
            }
        }
        Runtime.getRuntime().halt(0);
    }

    static void consume(String bootstrap, String topic, String member) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", topic, "group.protocol", "consumer",
            "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (joined.contains(member)) {
                var lines = new StringBuilder();
                for (var p : consumer.poll(Duration.ofMillis(100)).partitions()) {
                    lines.append(member).append(' ').append(p.partition()).append('\n');
                }
                System.out.print(lines);
            }
        }
    }
}
