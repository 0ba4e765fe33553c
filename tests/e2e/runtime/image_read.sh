#!/bin/bash
# Images that other tools made: each form in which they write one is read alike, and so is one of a registry.
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
export XDG_RUNTIME_DIR=$tmp # skopeo would look for logins in /run/containers, which may be closed to this user

needs umoci skopeo python3
export TMPDIR=$tmp

# says WORDS IMAGE [ARCH] - it is refused so
says() {
    expect_exit 1 fly_image "${@:2}"
    expect_text "$err" "$1"
}

step "an image by umoci, with a layer that is large enough for several parts"
layout=$tmp/layout
expect_exit 0 umoci init --layout "$layout"
expect_exit 0 umoci new --image "$layout:v1"
mkdir "$tmp/files"
head -c 300000 /dev/urandom >"$tmp/files/large"
echo hello >"$tmp/files/words"
expect_exit 0 umoci insert --rootless --image "$layout:v1" "$tmp/files/large" /opt/large
expect_exit 0 umoci insert --rootless --image "$layout:v1" "$tmp/files/words" /opt/words
expect_exit 0 umoci config --image "$layout:v1" --architecture arm64 --config.entrypoint /bin/app \
    --config.cmd serve --config.env A=1 --config.exposedports 8080/tcp --config.user 1000 --config.workingdir /opt
expect_exit 0 fly_image "$layout"
expect_json '.arch == "arm64" and .user == "1000" and .folder == "/opt" and .port == 8080 and (.layers | length) == 2
    and .entrypoint == ["/bin/app"] and .arguments == ["serve"] and .variables == ["A=1"]'
cp "$out" "$tmp/wanted"

step "copies by skopeo in other forms"
expect_exit 0 skopeo copy -q "oci:$layout:v1" "oci-archive:$tmp/oci.tar:v1"
expect_exit 0 skopeo copy -q "oci:$layout:v1" "docker-archive:$tmp/saved.tar:team/app:v1"
tar -C "$layout" -czf "$tmp/layout.tgz" .
for image in "$layout:v1" "$tmp/oci.tar" "$tmp/oci.tar:v1" "$tmp/layout.tgz"; do
    expect_exit 0 fly_image "$image"
    cmp -s "$out" "$tmp/wanted" || fail "$image is read otherwise"
done
for image in "$tmp/saved.tar" "$tmp/saved.tar:v1" "$tmp/saved.tar:team/app:v1"; do
    expect_exit 0 fly_image "$image" # whose layers are not compressed
    expect_json 'del(.layers) == ($wanted[0] | del(.layers)) and (.layers | length) == 2' --slurpfile wanted "$tmp/wanted"
done

step "a folder with files of docker save, which has no files from elsewhere"
mkdir "$tmp/saved"
tar -C "$tmp/saved" -xf "$tmp/saved.tar"
expect_exit 0 fly_image "$tmp/saved"
expect_json '.layers | length == 2'
chmod -R u+w "$tmp/saved"
layer=$(jq -r '.[0].Layers[0]' "$tmp/saved/manifest.json")
mv "$tmp/saved/$layer" "$tmp/private"
ln -s "$tmp/private" "$tmp/saved/$layer"
says "lacks $layer" "$tmp/saved"
rm "$tmp/saved/$layer"
jq '.[0].Layers[0] = "../private"' "$tmp/saved/manifest.json" >"$tmp/manifest"
cp "$tmp/manifest" "$tmp/saved/manifest.json"
says "lacks ../private" "$tmp/saved"

step "one of several is chosen by its tag"
expect_exit 0 umoci tag --image "$layout:v1" other
expect_exit 0 umoci config --image "$layout:other" --config.user 2000
says "append a colon and one of these names: v1, other" "$layout"
says "has no image 'v2'; it contains v1, other" "$layout:v2"
says "is for arm64, but --arch is amd64" "$layout:v1" amd64
expect_exit 0 fly_image "$layout:other" arm64
expect_json '.user == "2000"'

step "a registry, by skopeo: its layers come when they are read"
free_port
python3 -c 'import http.server, json, os, sys
layout = sys.argv[1]
class Registry(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        name = self.path.rsplit("/", 1)[-1]
        for one in json.load(open(layout + "/index.json"))["manifests"]:
            if one["annotations"]["org.opencontainers.image.ref.name"] == name:
                name = one["digest"]
        blob = layout + "/blobs/sha256/" + name[7:]
        there = self.path == "/v2/" or os.path.isfile(blob)
        body = b"{}" if not there or self.path == "/v2/" else open(blob, "rb").read()
        self.send_response(200 if there else 404)
        self.send_header("Content-Type", "application/vnd.oci.image.manifest.v1+json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)
    do_HEAD = do_GET
http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[2])), Registry).serve_forever()' \
    "$layout" "$port" >"$tmp/registry.log" 2>&1 </dev/null &
registry=$!
export HOME=$tmp/home
mkdir -p "$HOME/.config/containers"
printf '[[registry]]\nlocation = "127.0.0.1:%s"\ninsecure = true\n' "$port" \
    >"$HOME/.config/containers/registries.conf"
listens() { (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; }
wait_for 30 "the registry" listens
expect_exit 0 fly_image "127.0.0.1:$port/team/app:v1"
cmp -s "$out" "$tmp/wanted" || fail "it is read otherwise"
says "cannot be fetched: " "127.0.0.1:$port/team/app:none"
[ -z "$(find "$tmp" -name 'flyrpc-*')" ] || fail "something was left in \$TMPDIR"
kill "$registry"
wait "$registry" 2>/dev/null

step "without skopeo it is said how else to do it"
expect_exit 1 env "PATH=$FLY_BIN" fly_image "127.0.0.1:$port/team/app:v1"
expect_text "$err" "apt install skopeo"
