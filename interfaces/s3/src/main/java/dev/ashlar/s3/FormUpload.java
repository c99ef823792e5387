package dev.ashlar.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.ashlar.protocol.message.ObjectRequest;
import dev.ashlar.s3.auth.Authenticator;
import dev.ashlar.s3.auth.Payload;
import dev.ashlar.s3.auth.PostPolicy;
import dev.ashlar.s3.auth.SigningRules;
import dev.ashlar.s3.objects.IncomingData;
import dev.ashlar.s3.objects.Metadata;
import dev.ashlar.s3.objects.Target;
import dev.ashlar.s3.request.Access;
import dev.ashlar.s3.request.Call;
import dev.ashlar.s3.request.Response;
import dev.ashlar.s3.settings.Tags;
import dev.ashlar.s3.storage.Digest;
import dev.ashlar.s3.storage.Storage;
import dev.ashlar.s3.wire.FormReader;
import dev.ashlar.s3.wire.LeadingSlashes;
import dev.ashlar.s3.wire.Request;
import dev.ashlar.s3.wire.S3Error;
import dev.ashlar.s3.wire.S3Exception;
import dev.ashlar.s3.wire.S3Names;
import dev.ashlar.s3.wire.Uris;
import dev.ashlar.s3.wire.XmlElement;
import dev.ashlar.s3.wire.XmlWriter;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/** PostObject: an upload from an HTML form, with a signed policy. */
final class FormUpload {
  private FormUpload() {}

  static boolean matches(Request request, Routes routes) {
    return request.method().equals("POST")
        && !request.bucket().isEmpty()
        && request.key().isEmpty()
        && request.query().keySet().stream()
            .noneMatch(name -> routes.selectsOperation(request, name));
  }

  static void run(
      Storage storage,
      Routes routes,
      Authenticator authenticator,
      Request head,
      Response response,
      Call.Memory memory)
      throws IOException {
    FormReader reader = new FormReader(response.exchange(), head.headers().get("content-type", ""));
    Map<String, String> form = readFields(reader, head.bucket());
    PostPolicy policy = authenticator.authenticate(form);
    Request request = toPut(head.bucket(), form);
    response.attribute(request, policy.key().signer().key().name());
    try (Call call =
        new Call(
            request,
            Access.of(policy.key(), storage.clock().instant()),
            Payload.of(request.headers(), policy, reader),
            response,
            memory)) {
      call.access().requireBucket(request.bucket(), true);
      call.access().requireKey(request.key());
      routes.requireSupported(Understood.POST_OBJECT, call);
      var _ = call.payload().limitedTo(IncomingData.MAX_BYTES).withChecksum(null);
      String tagging = form.get("tagging");
      Metadata metadata =
          new Metadata(
              Metadata.of(request).headers(),
              tagging == null
                  ? Metadata.of(request).tags()
                  : Tags.parse(
                      XmlElement.parse(tagging.getBytes(UTF_8), "Tagging"), Tags.MAX_OF_OBJECT));
      String redirect =
          Uris.toHeader(
              form.getOrDefault("success_action_redirect", form.getOrDefault("redirect", "")));
      Digest digest = new Target(storage, call).put(call, metadata);
      digest.addTo(response.headers());
      if (redirect.isEmpty()) {
        answer(
            response,
            call.url(S3Names.path(head.path()) + "/" + request.key()),
            request,
            digest,
            form.getOrDefault("success_action_status", ""));
      } else {
        response
            .headers()
            .set(
                "Location",
                redirect
                    + (redirect.contains("?") ? "&" : "?")
                    + "bucket="
                    + Uris.encode(request.bucket())
                    + "&key="
                    + Uris.encode(request.key())
                    + "&etag="
                    + Uris.encode(digest.quoted()));
        response.send(303);
      }
    }
  }

  /** Reads the form's fields up to the file, leaving the reader at the file's content. */
  private static Map<String, String> readFields(FormReader reader, String bucket)
      throws IOException {
    Map<String, String> form = new HashMap<>();
    for (FormReader.Part part = reader.nextPart(); part != null; part = reader.nextPart()) {
      if (part.name().equals("file")) {
        String key = form.get("key");
        if (key == null) {
          break;
        }
        form.put("key", expand(key, part.filename()));
        form.put("bucket", bucket);
        return form;
      }
      if (form.put(part.name(), reader.text()) != null) {
        throw S3Error.INVALID_ARGUMENT.because("The form has the field " + part.name() + " twice");
      }
    }
    throw S3Error.INVALID_ARGUMENT.because(
        "The form needs the field 'key', and after it the field 'file'");
  }

  /** Substitutes the file name. Lengths are capped because the form is not yet authenticated. */
  private static String expand(String key, String path) throws S3Exception {
    String name = path.substring(Math.max(path.lastIndexOf('/'), path.lastIndexOf('\\')) + 1);
    if (Math.max(key.length(), name.length()) > ObjectRequest.MAX_KEY_BYTES) {
      throw S3Error.KEY_TOO_LONG.because("The key or the file name of the form is too long");
    }
    return key.replace("${filename}", name);
  }

  private static Request toPut(String bucket, Map<String, String> form) throws S3Exception {
    Request put =
        new Request(
            "PUT",
            "",
            "",
            bucket,
            LeadingSlashes.drop(form.getOrDefault("key", "")),
            new TreeMap<>(),
            new DefaultHttpHeaders());
    for (Map.Entry<String, String> field : form.entrySet()) {
      String name = field.getKey().equals("acl") ? "x-amz-acl" : field.getKey();
      if (SigningRules.isAmzName(name)
          || Metadata.STANDARD.contains(name)
          || name.equals("content-md5")) {
        put.addHeader(name, field.getValue());
      }
    }
    return put;
  }

  private static void answer(
      Response response, String location, Request request, Digest digest, String status)
      throws IOException {

    response.headers().set("Location", location);
    if (status.equals("201")) {
      response.send(
          201,
          new XmlWriter("PostResponse")
              .add("Location", location)
              .add("Bucket", request.bucket())
              .add("Key", request.key())
              .add("ETag", digest.quoted()));
    } else {
      response.send(status.equals("200") ? 200 : 204);
    }
  }
}
