// The application on openapi-generator's Java client.

import java.io.File;
import java.io.IOException;
import java.net.HttpCookie;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.openapitools.client.*;
import org.openapitools.client.api.*;
import org.openapitools.client.model.*;

public class App {
    static final String PREFIX = "New York+/ä?#%2F&:";
    static final String KEY = PREFIX + "1";
    static final long YEAR_MS = 365 * 86_400_000L;

    static void equal(Object actual, Object expected) {
        if (!Objects.deepEquals(actual, expected)) throw new AssertionError(actual + " is not " + expected);
    }

    static File file(byte[] content) throws IOException {
        return Files.write(Files.createTempFile("value", ""), content).toFile();
    }

    static Problem problem(Callable<?> request) throws Exception {
        try {
            throw new AssertionError("no error: " + request.call());
        } catch (ApiException error) {
            return Problem.fromJson(error.getResponseBody());
        }
    }

    static Object command(KeysApi keys, Object... words) throws ApiException {
        Command command = new Command().command(Stream.of(words).map(CommandCommandInner::new).toList());
        return keys.runCommand(command, null, null).getResult();
    }

    public static void main(String[] arguments) throws Exception {
        ApiClient client = new ApiClient().setBasePath(arguments[0]);
        AccountsApi accounts = new AccountsApi(client);
        KeysApi keys = new KeysApi(client);
        byte[] value = new byte[256];
        for (int at = 0; at < value.length; at++) value[at] = (byte) at;

        ApiResponse<Me> login = accounts.loginWithHttpInfo(new Login().name("ada").password("correct horse"));
        equal(login.getData().getUser().getCreatedAt() > 1L << 40, true);
        client.setBearerToken(HttpCookie.parse(login.getHeaders().get("set-cookie").get(0)).get(0).getValue());
        client.setBearerToken(accounts.createToken(new NewToken().label("java").ttlMs(YEAR_MS), null).getToken());

        String start = keys.getChanges(null, null, null, null, null, null, null, 0, null).getPosition();
        long version = keys.putKey(KEY, file(value), null, YEAR_MS, null, null, "*").getVersion();
        equal(Files.readAllBytes(keys.getKey(KEY, null, null, null, null).toPath()), value);
        equal(keys.getKeyTtl(KEY, null, null, null, null).getTtlMs() > 1L << 32, true);
        equal(problem(() -> keys.putKey(KEY, file(value), null, null, null, null, "*")).getVersion(), version);
        equal(keys.putKey(KEY, file(value), null, null, true, "\"" + version + "\"", null).getCreated(), false);
        equal(keys.incrKey(PREFIX + "2", null, null, null, null).getValue(), 1L);

        Batch batch = new Batch()
            .addStepsItem(new Step(new StepSetStep().op(StepSetStep.OpEnum.SET).key(PREFIX + "3").valueBase64(value).ttlMs(YEAR_MS)))
            .addStepsItem(new Step(new StepIncrStep().op(StepIncrStep.OpEnum.INCR).key(PREFIX + "2").by(1L << 40)))
            .addStepsItem(new Step(new StepGetStep().op(StepGetStep.OpEnum.GET).key(PREFIX + "3")));
        List<StepResult> results = keys.batch(batch, null).getResults();
        equal(results.get(1).getNumber(), (1L << 40) + 1);
        equal(results.get(2).getValueBase64(), value);

        equal(command(keys, "ZADD", PREFIX + "4", 1_795_475_336.5, "ada"), 1.0);
        equal(command(keys, "ZSCORE", PREFIX + "4", "ada"), 1_795_475_336.5);
        equal(command(keys, "GET", "absent"), null);

        List<String> found = new ArrayList<>();
        String cursor = null;
        do {
            Page page = keys.scanKeys(PREFIX, null, null, null, null, null, 1, cursor, null, null);
            page.getItems().forEach(item -> found.add(item.getKey()));
            cursor = page.getCursor();
        } while (cursor != null);
        equal(found.stream().sorted().toList(), Stream.of(1, 2, 3, 4).map(number -> PREFIX + number).toList());

        equal(keys.prefixDelete(new PrefixDeletion().prefix(PREFIX), null).getKeys(), 4L);
        equal(problem(() -> keys.getKey(KEY, null, null, null, null)).getGone().getReason(), "deleted");

        Changes first = keys.getChanges(null, KEY, null, start, null, true, null, null, 1);
        equal(first.getItems().get(0).getValueBase64(), value);
        Changes rest = keys.getChanges(null, KEY, null, first.getPosition(), null, null, null, null, null);
        equal(rest.getItems().stream().map(Event::getCause).toList(), List.of("put", "delete"));
        equal(keys.watch(null, KEY, null, start, null, null, 1000L, null).split("\"cause\"").length, 4);
        equal(new ClusterApi(client).getCluster().getMembers().size(), 3);
        client.getHttpClient().connectionPool().evictAll();
    }
}
