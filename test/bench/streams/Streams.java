import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.kstream.WindowedSerdes;

/** The contender with Kafka Streams. Its argument is the bootstrap address, and application.go describes its input and output. */
public class Streams {
    public static void main(String[] args) throws Exception {
        var orders = new BufferedReader(new InputStreamReader(System.in));
        System.out.println("idle");
        for (String line; (line = orders.readLine()) != null; System.out.println("idle")) {
            String[] job = line.split(" ");
            var config = new Properties();
            config.put("bootstrap.servers", args[0]);
            config.put("dsl.store.suppliers.class", "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers");
            config.put("application.id", job[1]);
            config.put("processing.guarantee", "exactly_once_v2");
            config.put("commit.interval.ms", 100);
            config.put("statestore.cache.max.bytes", 0);
            config.put("num.stream.threads", 1);
            config.put("producer.batch.size", 256 << 10); // faster than the default of 16 KiB
            config.put("default.key.serde", Serdes.StringSerde.class);
            config.put("default.value.serde", Serdes.StringSerde.class);
            var streams = new KafkaStreams(topology(job[0], job[2]), config);
            streams.setUncaughtExceptionHandler(e -> {
                e.printStackTrace();
                Runtime.getRuntime().halt(1);
                return null;
            });
            streams.start();
            orders.readLine();
            streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
        }
    }

    static Topology topology(String kind, String output) {
        var builder = new StreamsBuilder();
        KStream<String, String> events = builder.stream("events");
        if (kind.equals("count")) {
            var minute = Duration.ofMinutes(1);
            events.groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(minute)).count().toStream()
                .to(output, Produced.with(WindowedSerdes.timeWindowedSerdeFrom(String.class, minute.toMillis()), Serdes.Long()));
        } else {
            events.join(builder.<String, String>table("rows", Materialized.as("state")), (event, row) -> event + row).to(output);
        }
        return builder.build();
    }
}
