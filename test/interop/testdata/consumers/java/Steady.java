import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Produces and consumes with Kafka's own client, as restart_test.go describes. The arguments are BOOTSTRAP and NAME. */
public class Steady {
    public static void main(String[] args) {
        String bootstrap = args[0], name = args[1];
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap);
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        var count = new AtomicInteger();
        Executors.newSingleThreadScheduledExecutor().scheduleWithFixedDelay(() -> {
            var number = String.valueOf(count.incrementAndGet());
            producer.send(new ProducerRecord<>(name, number, number),
                (stored, error) -> System.out.println(error == null ? "acknowledged " + number : "error producing: " + error));
        }, 0, 100, TimeUnit.MILLISECONDS);

        config = Map.of("bootstrap.servers", bootstrap, "group.id", name, "auto.offset.reset", "earliest");
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        while (true) {
            try {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println("consumed " + record.partition() + " " + record.value());
                }
            } catch (KafkaException e) {
                System.out.println("error consuming: " + e);
            }
        }
    }
}
