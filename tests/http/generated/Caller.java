import java.nio.file.Files;
import org.openapitools.client.ApiClient;
import org.openapitools.client.api.DefaultApi;

/** Calls, queries and reads events through the generated Java client. */
public class Caller {
    public static void main(String[] arguments) throws Exception {
        var client = new ApiClient();
        client.setBasePath(arguments[0]);
        var api = new DefaultApi(client);
        var command = Files.writeString(Files.createTempFile("command", ""), "from Java").toFile();
        var query = Files.writeString(Files.createTempFile("query", ""), "2").toFile();
        var reply = api.call("java", null, null, null, null, null, command);
        var answer = api.query(null, query);
        var events = api.readEvents("0", null, null, null, null).getEvents();
        System.out.printf("%s %s %s%n", Files.readString(reply.toPath()), Files.readString(answer.toPath()),
            events.get(events.size() - 1).getData());
        client.getHttpClient().connectionPool().evictAll();
    }
}
