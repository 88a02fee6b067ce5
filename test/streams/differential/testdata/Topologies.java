import java.io.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.*;

/**
 * Runs the topologies of topologies_test.go in Kafka Streams. A run on the standard input is a line with its topology, lines with
 * "topic key value time", and "end". Its answer is lines with "step key value time" or "step dropped", and "end". A step is the number of
 * the input record.
 */
public class Topologies {
    static final Duration FOREVER = Duration.ofDays(1);

    final StreamsBuilder builder = new StreamsBuilder();
    final String kind, variant;
    final Duration first, second, grace;
    final boolean isFinal;

    Topologies(String[] words) {
        kind = words[0];
        variant = words[1];
        first = Duration.ofMillis(Long.parseLong(words[2]));
        second = Duration.ofMillis(Long.parseLong(words[3]));
        grace = Duration.ofMillis(Long.parseLong(words[4]));
        isFinal = Boolean.parseBoolean(words[5]);
    }

    public static void main(String[] args) throws IOException {
        var config = new Properties();
        config.put("application.id", "differential");
        config.put("state.dir", args[0]);
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        config.put("dsl.store.suppliers.class", BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers.class);
        config.put("statestore.cache.max.bytes", 0);
        config.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L);
        config.put("__emit.interval.ms.kstreams.windowed.aggregation__", 0L);
        var in = new BufferedReader(new InputStreamReader(System.in));
        try (var out = new PrintWriter(new BufferedOutputStream(System.out))) {
            for (String line; (line = in.readLine()) != null; out.println("end")) {
                var topologies = new Topologies(line.split(" "));
                topologies.build();
                try (var driver = new TopologyTestDriver(topologies.builder.build(), config)) {
                    run(driver, in, out);
                }
            }
        }
    }

    static void run(TopologyTestDriver driver, BufferedReader in, PrintWriter out) throws IOException {
        var output = driver.createOutputTopic("out", new StringDeserializer(), new StringDeserializer());
        var drops = new ArrayList<Metric>(driver.metrics().values());
        drops.removeIf(metric -> !metric.metricName().name().equals("dropped-records-total"));
        double dropped = 0;
        int step = 0;
        for (String line; !(line = in.readLine()).equals("end"); step++) {
            var words = line.split(" ");
            driver.createInputTopic(words[0], new StringSerializer(), new StringSerializer())
                .pipeInput(parse(words[1]), parse(words[2]), Long.parseLong(words[3]));
            for (var r : output.readRecordsToList()) {
                out.println(step + " " + r.key() + " " + r.value() + " " + r.timestamp());
            }
            double total = drops.stream().mapToDouble(metric -> (Double) metric.metricValue()).sum();
            if (total > dropped) {
                out.println(step + " dropped");
            }
            dropped = total;
        }
    }

    static String parse(String word) { return word.equals("null") ? null : word; }

    static int number(String value) { return value == null ? 0 : Integer.parseInt(value.substring(1)); }

    static String otherKey(String key, String value) { return number(value) % 7 == 3 ? null : "k" + number(value) % 3; }

    static String add(String result, String value) {
        return number(value) % 11 == 5 ? null : (result == null ? "" : result) + "." + value;
    }

    static String pair(Object left, Object right) { return left + "+" + right; }

    static String pairOrNull(String left, String right) { return number(left) % 5 == 2 ? null : pair(left, right); }

    KStream<String, String> stream(String topic) { return builder.stream(topic); }

    KTable<String, String> table(String topic) { return builder.table(topic); }

    static <K> KStream<K, String> texts(KTable<K, ?> table) {
        return table.toStream().mapValues(value -> value == null ? null : value.toString());
    }

    static KStream<String, String> named(KStream<Windowed<String>, String> results) {
        return results.selectKey((w, value) -> w.key() + "@" + w.window().start() + "-" + w.window().end());
    }

    void build() {
        (switch (kind) {
            case "records" -> records(stream("l"));
            case "keys" -> keys(stream("l").groupByKey());
            case "windows" -> named(windows(stream("l").groupByKey()));
            case "sessions" -> named(sessions(stream("l").groupByKey()));
            case "streams" -> joinStreams(variant);
            case "tables" -> joinTables().toStream();
            case "lookups" -> lookups(stream("l"));
            case "chain" -> chain();
            default -> throw new IllegalArgumentException(kind);
        }).to("out");
    }

    KStream<String, String> records(KStream<String, String> in) {
        return switch (variant) {
            case "filter" -> in.filter((key, value) -> number(value) % 3 != 1);
            case "map" -> in.mapValues((key, value) -> number(value) % 3 == 1 ? null : pair(key, value));
            case "flatmap" -> in.flatMapValues(value -> Arrays.asList(value, null, "x").subList(0, (number(value) + 1) % 4));
            case "branch" -> {
                var branches = in.split(Named.as("b")).branch((key, value) -> number(value) % 2 == 1)
                    .branch((key, value) -> number(value) % 3 == 1).defaultBranch();
                yield branches.get("b1").mapValues(value -> pair(0, value)).merge(branches.get("b2").mapValues(value -> pair(1, value)))
                    .merge(branches.get("b0").mapValues(value -> pair(2, value)));
            }
            case "merge" -> in.merge(stream("r"));
            case "mapkey" -> in.selectKey(Topologies::otherKey);
            case "rekey" -> in.selectKey(Topologies::otherKey).repartition();
            case "totable" -> in.toTable().toStream();
            default -> throw new IllegalArgumentException(variant);
        };
    }

    KStream<String, String> keys(KGroupedStream<String, String> in) {
        return texts(switch (variant) {
            case "count" -> in.count();
            case "reduce" -> in.reduce(Topologies::add);
            default -> in.<String>aggregate(() -> null, (key, value, result) -> add(result, value));
        });
    }

    KStream<Windowed<String>, String> windows(KGroupedStream<String, String> in) {
        var windows = in.windowedBy(TimeWindows.ofSizeAndGrace(first, grace).advanceBy(second));
        // With the least retention, a store may discard a window before its final result is read from it.
        var retention = isFinal ? FOREVER : first.plus(grace);
        var store = Stores.inMemoryWindowStore("windows", retention, first, false);
        if (isFinal) {
            windows = windows.emitStrategy(EmitStrategy.onWindowClose());
        }
        return texts(switch (variant) {
            case "count" -> windows.count(Materialized.as(store));
            case "reduce" -> windows.reduce(Topologies::add, Materialized.as(store));
            default -> windows.<String>aggregate(() -> null, (key, value, result) -> add(result, value), Materialized.as(store));
        });
    }

    KStream<Windowed<String>, String> sessions(KGroupedStream<String, String> in) {
        var sessions = in.windowedBy(SessionWindows.ofInactivityGapAndGrace(first, grace));
        // With the least retention, a store discards a session one millisecond before it closes. Final results need more, as above.
        var store = Stores.inMemorySessionStore("sessions", isFinal ? FOREVER : first.plus(grace).plusMillis(1));
        if (isFinal) {
            sessions = sessions.emitStrategy(EmitStrategy.onWindowClose());
        }
        return texts(switch (variant) {
            case "count" -> sessions.count(Materialized.as(store));
            case "reduce" -> sessions.reduce(Topologies::pair, Materialized.as(store));
            default -> sessions.<String>aggregate(() -> null, (key, value, result) -> isFinal ? pair(result, value) : add(result, value),
                (key, a, b) -> a == null ? b : pair(a, b), Materialized.as(store));
        });
    }

    KStream<String, String> joinStreams(String how) {
        var window = JoinWindows.ofTimeDifferenceAndGrace(first, grace).after(second);
        var left = stream("l");
        ValueJoiner<String, String, String> pair = Topologies::pair;
        return switch (how) {
            case "inner" -> left.join(stream("r"), pair, window);
            case "left" -> left.leftJoin(stream("r"), pair, window);
            case "outer" -> left.outerJoin(stream("r"), pair, window);
            case "self" -> left.join(left, pair, window);
            default -> throw new IllegalArgumentException(how);
        };
    }

    KTable<String, String> joinTables() {
        var joined = table("l");
        var steps = variant.split(",");
        for (int n = 0; n < steps.length; n++) {
            var other = table(n == 0 ? "r" : "s");
            ValueJoiner<String, String, String> pair = n == 0 ? Topologies::pairOrNull : Topologies::pair;
            joined = switch (steps[n]) {
                case "inner" -> joined.join(other, pair);
                case "left" -> joined.leftJoin(other, pair);
                case "outer" -> joined.outerJoin(other, pair);
                default -> joined;
            };
        }
        return joined;
    }

    KStream<String, String> lookups(KStream<String, String> in) {
        ValueJoiner<String, String, String> pair = Topologies::pairOrNull;
        return switch (variant) {
            case "inner" -> in.join(table("r"), pair);
            case "left" -> in.leftJoin(table("r"), pair);
            case "rekeyed" -> in.selectKey(Topologies::otherKey).repartition().leftJoin(table("r"), pair);
            case "global" -> in.join(builder.<String, String>globalTable("r"), Topologies::otherKey, pair);
            case "leftglobal" -> in.leftJoin(builder.<String, String>globalTable("r"), Topologies::otherKey, pair);
            case "joined" -> in.leftJoin(table("r").outerJoin(table("s"), Topologies::pairOrNull), pair);
            case "counted" -> in.join(stream("r").groupByKey().count(), (value, count) -> pair(value, count));
            default -> throw new IllegalArgumentException(variant);
        };
    }

    KStream<String, String> chain() {
        var ten = TimeWindows.ofSizeAndGrace(Duration.ofMillis(10), Duration.ofMillis(2));
        KStream<String, String> in = switch (variant) {
            case "rekey" -> stream("l").selectKey(Topologies::otherKey);
            case "windows" -> windows(stream("l").groupByKey()).selectKey((w, value) -> "k" + w.window().start() % 2);
            case "sessions" -> sessions(stream("l").groupByKey()).selectKey((w, value) -> "k" + w.window().start() % 2);
            case "streams" -> joinStreams("inner");
            case "table" -> stream("l").leftJoin(table("r"), (ValueJoiner<String, String, String>) Topologies::pair);
            default -> throw new IllegalArgumentException(variant);
        };
        return named(texts(in.groupByKey().windowedBy(ten).reduce(Topologies::pair)));
    }
}
