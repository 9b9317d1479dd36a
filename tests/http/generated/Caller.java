import java.nio.file.Files;
import org.openapitools.client.ApiClient;
import org.openapitools.client.api.DefaultApi;

/** Calls, queries and reads events through the generated Java client. */
public class Caller {
    public static void main(String[] arguments) throws Exception {
        var client = new ApiClient();
        client.updateBaseUri(arguments[0]);
        var api = new DefaultApi(client);
        var command = Files.writeString(Files.createTempFile("command", ""), "from Java").toFile();
        var reply = api.call(DefaultApi.APICallRequest.newBuilder().idempotencyKey("java").body(command).build());
        var answer = api.query(DefaultApi.APIQueryRequest.newBuilder().build());
        var events = api.readEvents(DefaultApi.APIReadEventsRequest.newBuilder().after("0").build()).getEvents();
        System.out.printf("%s %s %s%n", Files.readString(reply.toPath()), Files.readString(answer.toPath()),
            events.get(events.size() - 1).getData());
    }
}
