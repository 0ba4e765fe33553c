#!/bin/bash
# Ordinary HTTP clients with their defaults: Java's asks for HTTP/2 and waits before it sends a body, as
# curl can; Node's fetch. Skipped without a JDK and Node.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

needs javac java node
free_port
export DASH_URL=http://127.0.0.1:$port
start_node a --http "127.0.0.1:$port"
use a regions,launch,read
vm='{"region":"SIN","cores":1,"memory":1000000000}'

step "curl"
asks() { curl -sS --http2 --max-time 20 -H "Authorization: Bearer $FLYRPC_TOKEN" -o "$out" -w '%{http_code}' "$@"; }
expect_equal "$(asks "$DASH_URL/v1/regions")" 200 "regions"
expect_equal "$(asks --json "$vm" -H "Expect: 100-continue" "$DASH_URL/v1/vms")" 201 "launch"

step "Java's HttpClient"
cat >"$tmp/Client.java" <<'JAVA'
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;

class Client {
    public static void main(String[] args) throws Exception {
        var client = HttpClient.newHttpClient();
        var url = System.getenv("DASH_URL") + "/v1/";
        var token = "Bearer " + System.getenv("FLYRPC_TOKEN");
        var regions = HttpRequest.newBuilder(URI.create(url + "regions")).header("Authorization", token);
        var launch = HttpRequest.newBuilder(URI.create(url + "vms")).header("Authorization", token)
            .expectContinue(true).POST(HttpRequest.BodyPublishers.ofString(args[0]));
        var archive = HttpRequest.newBuilder(URI.create(url + "apps/shop/archive")).header("Authorization", token)
            .PUT(HttpRequest.BodyPublishers.ofByteArray(new byte[5000000]));
        System.out.print(client.send(regions.build(), BodyHandlers.ofString()).statusCode());
        System.out.print(" " + client.send(launch.build(), BodyHandlers.ofString()).statusCode());
        // The token lacks scopes, so the server responds before it has read the archive.
        System.out.print(" " + client.send(archive.build(), BodyHandlers.ofString()).statusCode());
    }
}
JAVA
expect_exit 0 java "$tmp/Client.java" "$vm"
expect_equal "$(cat "$out")" "200 201 403" "its answers"

step "Node's fetch"
expect_exit 0 node -e '
    const headers = { Authorization: `Bearer ${process.env.FLYRPC_TOKEN}` }
    fetch(process.env.DASH_URL + "/v1/vms", { headers }).then(async (answer) =>
        console.log(answer.status, (await answer.json()).vms.length))'
expect_equal "$(cat "$out")" "200 2" "its answer"
stop_node a
