package dev.ashlar.s3.settings;

import dev.ashlar.protocol.AshlarException;
import dev.ashlar.protocol.message.ObjectReply;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Response;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.storage.Xattrs;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.S3Names;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Cross-origin resource sharing. A bucket keeps its configuration as the XML document. */
public record Cors(Storage storage) {
  private static final String ROOT = "CORSConfiguration";
  private static final String RULE = "CORSRule";
  private static final String REQUEST_METHOD = "access-control-request-method";
  private static final int MAX_RULES = 100;
  private static final List<String> METHODS = List.of("GET", "PUT", "HEAD", "POST", "DELETE");

  /** The values that each element of a rule can have. Most become headers. */
  private static final Map<String, Pattern> VALUES =
      Map.of(
          "ID", Pattern.compile(".{0,255}"),
          "AllowedMethod", Pattern.compile(String.join("|", METHODS)),
          "AllowedOrigin", Pattern.compile("[!-~&&[^*]]*+\\*?[!-~&&[^*]]*+"),
          "AllowedHeader", Pattern.compile("[!-~&&[^*]]*+\\*?[!-~&&[^*]]*+"),
          "ExposeHeader", Pattern.compile("[!-~]+"),
          "MaxAgeSeconds", Pattern.compile("\\d{1,9}"));

  public void get(Call call) throws IOException {
    List<XmlElement> rules = rules(storage.find(call.request().bucket(), "", List.of(Xattrs.CORS)));
    if (rules.isEmpty()) {
      throw S3Error.NO_SUCH_CORS_CONFIGURATION.because("The bucket has no CORS configuration");
    }
    call.response().send(write(rules));
  }

  public void put(Call call) throws IOException {
    long bucket = storage.bucket(call.request().bucket());
    storage.setXattr(
        bucket,
        Xattrs.CORS,
        write(checked(call.document(ROOT, Call.SMALL_DOCUMENT_BYTES))).finish());
    call.response().send(200);
  }

  public void delete(Call call) throws IOException {
    storage.setXattr(storage.bucket(call.request().bucket()), Xattrs.CORS, null);
    call.response().send(204);
  }

  private static XmlWriter write(List<XmlElement> rules) {
    XmlWriter xml = new XmlWriter(ROOT);
    for (XmlElement rule : rules) {
      xml.start(RULE);
      rule.children().forEach(child -> xml.add(child.name(), child.text()));
      xml.end();
    }
    return xml;
  }

  private static List<XmlElement> checked(XmlElement document) throws S3Exception {
    List<XmlElement> rules = document.all(RULE);
    if (rules.isEmpty() || rules.size() > MAX_RULES) {
      throw S3Error.MALFORMED_XML.because("A CORS configuration has 1 to " + MAX_RULES + " rules");
    }
    for (XmlElement rule : rules) {
      var _ = rule.required("AllowedOrigin");
      var _ = rule.required("AllowedMethod");
      for (XmlElement child : rule.children()) {
        Pattern valid = VALUES.get(child.name());
        if (valid == null || !valid.matcher(child.text()).matches()) {
          throw S3Error.INVALID_REQUEST.because(
              "A CORS rule cannot have " + child.name() + " '" + child.text() + "'");
        }
      }
    }
    return rules;
  }

  private static List<XmlElement> rules(ObjectReply.Found bucket) {
    ObjectReply.Node node = bucket.object();
    byte[] stored = node == null ? null : node.xattr(Xattrs.CORS);
    try {
      return stored == null ? List.of() : checked(XmlElement.parse(stored, ROOT));
    } catch (S3Exception e) {
      return List.of(); // written through a mount
    }
  }

  /** Answers OPTIONS, which browsers do not sign. */
  public void preflight(Request request, Response response) throws IOException {
    if (request.header("origin") == null || request.header(REQUEST_METHOD) == null) {
      throw S3Error.BAD_REQUEST.because(
          "OPTIONS needs the headers Origin and Access-Control-Request-Method");
    }
    if (!annotate(request, response)) {
      throw S3Error.ACCESS_FORBIDDEN.because(
          "No CORS rule of the bucket allows this origin, method and headers");
    }
    response.send(200);
  }

  /** Adds the headers of the first rule that allows a request, and returns whether there is one. */
  public boolean annotate(Request request, Response response) throws AshlarException {
    String origin = request.header("origin");
    if (origin == null || !S3Names.isBucket(request.bucket())) {
      return false;
    }
    String method = request.headers().get(REQUEST_METHOD, request.method());
    List<String> wanted =
        Stream.of(request.headers().get("access-control-request-headers", "").split(",", -1))
            .map(String::strip)
            .filter(name -> !name.isEmpty())
            .toList();
    HttpHeaders headers =
        response
            .commonHeaders()
            .set("Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method");
    for (XmlElement rule :
        rules(storage.objects().find(request.bucket(), "", List.of(Xattrs.CORS)))) {
      if (rule.texts("AllowedMethod").contains(method)
          && allows(rule.texts("AllowedOrigin"), origin)
          && wanted.stream().allMatch(name -> allows(rule.texts("AllowedHeader"), name))) {
        boolean everyone = rule.texts("AllowedOrigin").contains("*");
        set(headers, "Allow-Origin", List.of(everyone ? "*" : origin));
        set(headers, "Allow-Credentials", everyone ? List.of() : List.of("true"));
        set(headers, "Allow-Methods", rule.texts("AllowedMethod"));
        set(headers, "Allow-Headers", wanted);
        set(headers, "Expose-Headers", rule.texts("ExposeHeader"));
        set(headers, "Max-Age", rule.texts("MaxAgeSeconds"));
        return true;
      }
    }
    return false;
  }

  private static void set(HttpHeaders headers, String name, List<String> values) {
    if (!values.isEmpty()) {
      headers.set("Access-Control-" + name, String.join(", ", values));
    }
  }

  /** A pattern has at most one asterisk. */
  private static boolean allows(List<String> patterns, String value) {
    String text = value.toLowerCase(Locale.ROOT);
    return patterns.stream()
        .map(pattern -> pattern.toLowerCase(Locale.ROOT).split("\\*", 2))
        .anyMatch(ends ->
            ends.length == 1
                ? text.equals(ends[0])
                : text.startsWith(ends[0]) && text.substring(ends[0].length()).endsWith(ends[1]));
  }
}
