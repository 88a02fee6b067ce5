import java.io.FileReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * Publishes and consumes with Kafka's Java client until standard input ends. Each argument is a file of the client's
 * properties, which says how to log in. The lines that this program prints are described in logins_test.go.
 */
public class Logins {
    static volatile boolean ended;

    interface Work {
        void run() throws Exception;
    }

    static void start(Work work) {
        new Thread(() -> {
            try {
                work.run();
            } catch (Exception e) {
                e.printStackTrace();
                System.exit(1);
            }
        }).start();
    }

    public static void main(String[] files) throws Exception {
        for (String file : files) {
            Properties login = new Properties();
            try (FileReader in = new FileReader(file)) {
                login.load(in);
            }
            String topic = Path.of(file).getFileName().toString().replace(".properties", "");
            start(() -> publish(topic, login));
            start(() -> read(topic, login));
        }
        while (System.in.read() >= 0) {
        }
        ended = true;
    }

    static void publish(String topic, Properties login) throws Exception {
        Properties p = new Properties();
        p.putAll(login);
        p.put("key.serializer", "org.apache.kafka.common.serialization.StringSerializer");
        p.put("value.serializer", "org.apache.kafka.common.serialization.StringSerializer");
        // By default, send fails after one or two minutes, which is before the test's deadline.
        p.put("max.block.ms", "600000");
        p.put("delivery.timeout.ms", "600000");
        KafkaProducer<String, String> producer = new KafkaProducer<>(p);
        for (int n = 0; !ended; n++) {
            producer.send(new ProducerRecord<>(topic, 0, null, String.valueOf(n))).get();
            System.out.println("acked " + topic + " " + n);
            Thread.sleep(400);
        }
        System.out.println("done " + topic);
    }

    static void read(String topic, Properties login) {
        Properties p = new Properties();
        p.putAll(login);
        p.put("group.id", topic);
        p.put("auto.offset.reset", "earliest");
        p.put("key.deserializer", "org.apache.kafka.common.serialization.StringDeserializer");
        p.put("value.deserializer", "org.apache.kafka.common.serialization.StringDeserializer");
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(p);
        consumer.subscribe(List.of(topic));
        while (true) {
            consumer.poll(Duration.ofSeconds(1)).forEach(r -> System.out.println("read " + topic + " " + r.value()));
        }
    }
}
