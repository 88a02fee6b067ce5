import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/**
 * Reads lines with two schemas and a tab between them. For each, prints whether the second one is valid, whether it reads the first,
 * whether the first reads it, and the second as Avro prints it. The last three are empty if a schema can't be parsed even leniently.
 */
public class Verdicts {
  public static void main(String[] args) throws Exception {
    var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var out = new PrintStream(new java.io.BufferedOutputStream(System.out), false, StandardCharsets.UTF_8);
    for (String line; (line = in.readLine()) != null; ) {
      String[] texts = line.split("\t");
      Schema first = parse(texts[0], false), second = parse(texts[1], false);
      out.print(parse(texts[1], true) != null);
      out.println(first == null || second == null ? "\t\t\t" : "\t" + reads(second, first) + "\t" + reads(first, second) + "\t" + second);
    }
    out.flush();
  }

  static Schema parse(String text, boolean strict) {
    try {
      return new Schema.Parser(strict ? NameValidator.UTF_VALIDATOR : NameValidator.NO_VALIDATION).setValidateDefaults(strict).parse(text);
    } catch (RuntimeException | StackOverflowError e) {
      return null;
    }
  }

  static boolean reads(Schema reader, Schema writer) {
    try {
      return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getResult().getIncompatibilities().isEmpty();
    } catch (RuntimeException e) {
      return false;
    }
  }
}
