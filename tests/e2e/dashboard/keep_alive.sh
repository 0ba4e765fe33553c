#!/bin/bash
# curl and Python's http.client send several requests on one connection if they ask to keep it, over HTTP and HTTPS.
# A connection that is idle does not delay the node's stop.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"

cat >"$tmp/client.py" <<'END'
import gzip, http.client, json, os, re, signal, ssl, sys
scheme, port, ca, node = sys.argv[1:]
context = ssl.create_default_context(cafile=ca)
context.check_hostname = False
c = (http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=60) if scheme == "https"
     else http.client.HTTPConnection("127.0.0.1", port, timeout=60))
c.connect()
c.auto_open = False  # so a request on a closed connection fails
bearer = {"Authorization": "Bearer " + os.environ["FLYRPC_TOKEN"]}

def ask(status, method, path, body=None, headers={}):
    c.request(method, path, body, {"Connection": "keep-alive", **headers})
    response = c.getresponse()
    content = response.read()
    assert response.status == status, (method, path, response.status, content)
    return content

for path in re.findall(r'"(/assets/[^"]+)"', ask(200, "GET", "/").decode()):
    assert gzip.decompress(ask(200, "GET", path, headers={"Accept-Encoding": "gzip"})) == ask(200, "GET", path)
launch = json.dumps({"region": "SIN", "cores": 1, "memory": 1000000}).encode()
ask(401, "POST", "/v1/vms", launch)
vm = json.loads(ask(201, "POST", "/v1/vms", iter([launch[:9], launch[9:]]), bearer))["vm"]["id"]
ask(401, "GET", "/v1/vms/" + vm)
ask(200, "HEAD", "/v1/vms/" + vm, headers=bearer)
ask(200, "DELETE", "/v1/vms/" + vm, headers=bearer)

idle = c.sock
c.sock = None
c.connect()
ask(200, "GET", "/v1/regions", headers=bearer)
c.request("GET", "/v1/events", headers={"Connection": "keep-alive", **bearer})
events = c.getresponse()
assert events.getheader("Connection") == "close" and events.readline().startswith(b"retry: ")

os.kill(int(node), signal.SIGTERM)
events.read()
assert idle.recv(1) == b""
END

cluster_init a --region SIN
ca=$tmp/a/state/tls-ca.pem
for scheme in http https; do
    free_port
    url=$scheme://flylight:$port
    http_port=$port
    start_member a --roles peer,edge,dash --machines "$root/data/machines.csv" --http "$scheme://127.0.0.1:$http_port"
    use_edges regions,launch,read,destroy,watch a
    wait_for "$ready_s" "the machines" adds_up "$root/data/machines.csv"

    step "$scheme: a client that does not ask to keep its connection needs a new one for each request"
    each=(-sS --cacert "$ca" --connect-to "::127.0.0.1:" -o /dev/null -w '%{http_code}:%{num_connects} ')
    expect_exit 0 curl "${each[@]}" "$url/" --next "${each[@]}" "$url/"
    expect_equal "$(cat "$out")" "200:1 200:1 " "the statuses and new connections"

    step "$scheme: curl connects once if it asks, and again after an upload that nobody reads"
    each+=(-H 'Connection: keep-alive')
    expect_exit 0 curl "${each[@]}" "$url/" \
        --next "${each[@]}" -H "Authorization: Bearer $FLYRPC_TOKEN" "$url/v1/vms" \
        --next "${each[@]}" "$url/v1/vms" \
        --next "${each[@]}" -H Expect: -T "$root/data/machines.csv" "$url/v1/machines/file" \
        --next "${each[@]}" "$url/"
    expect_equal "$(cat "$out")" "200:1 200:0 401:0 401:0 200:1 " "the statuses and new connections"

    step "$scheme: Python uses one connection, which is open when the node stops"
    expect_exit 0 python3 "$tmp/client.py" "$scheme" "$http_port" "$ca" "${node_pid[a]}"
    wait_for 30 "the node to stop" node_stopped a
    node_ended a
    expect_equal "$code" 0 "the exit code"
done
