#!/bin/bash
# Dockerfiles and registry images, with buildah and a registry that mirrors Docker Hub. The test runs in a network
# namespace without a route, and a script stands in for Docker.
# Labels: slow no-asan
if [ -z "${FLY_PRIVATE_NETWORK:-}" ]; then
    unshare --net true 2>/dev/null || { echo "deploy/dockerfile: skipped: needs network namespaces"; exit 77; }
    "$(dirname "${BASH_SOURCE[0]}")/../../runner/fetch" debs docker-registry || exit 77
    FLY_PRIVATE_NETWORK=1 exec unshare --net bash "$0"
fi
ip link set lo up
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/run.sh"

. "$root/tests/unpacked.sh"
unpacked docker-registry docker-registry
PATH=$tmp/bin:$PATH:${program%/*}
needs buildah skopeo umoci setarch
mkdir -p "$tmp/bin" "$tmp/home/.config/containers" "$tmp/root/bin" "$tmp/app/logs/old" "$tmp/plain"
export HOME=$tmp/home TMPDIR=$tmp CONTAINERS_STORAGE_CONF=$tmp/storage.conf
printf '[storage]\ndriver = "vfs"\ngraphroot = "%s/store"\nrunroot = "%s/run"\n' "$tmp" "$tmp" >"$tmp/storage.conf"
printf '[[registry]]\nlocation = "docker.io"\n[[registry.mirror]]\nlocation = "127.0.0.1:5000"\ninsecure = true\n' \
    >"$HOME/.config/containers/registries.conf"
cat >"$tmp/bin/docker" <<END
#!/bin/sh
echo "\$*" >>"$tmp/docker.log"
[ -e "$tmp/docker-runs" ] || exit 1
[ "\$1" != save ] || skopeo copy -q "oci:$tmp/oci:base" "docker-archive:\$3"
END
chmod +x "$tmp/bin/docker"
app=$tmp/app
deploy() { flyrpc deploy --disk 20MB --memory 64MB --worker --json --min-uptime 1s "$@"; }
inside() { expect_exit 0 flyrpc exec "$1" -- sh -c "$2"; }

step "a registry with a base image"
printf 'version: 0.1\nstorage: {filesystem: {rootdirectory: %s/blobs}}\nhttp: {addr: "127.0.0.1:5000"}\n' "$tmp" \
    >"$tmp/registry.yml"
docker-registry serve "$tmp/registry.yml" >"$tmp/registry.log" 2>&1 &
for name in sh sleep cat find mkdir; do
    cp -L "$(command -v "$name")" "$tmp/root/bin/"
    ldd "$(command -v "$name")" | grep -o '/[^ ]*' | xargs cp -L --parents -t "$tmp/root"
done
expect_exit 0 umoci init --layout "$tmp/oci"
expect_exit 0 umoci new --image "$tmp/oci:base"
expect_exit 0 umoci insert --image "$tmp/oci:base" "$tmp/root" /
expect_exit 0 umoci config --image "$tmp/oci:base" --config.env PATH=/bin --config.cmd sleep --config.cmd 1000
wait_for 60 "the registry" curl -sf -o /dev/null http://127.0.0.1:5000/v2/
push() { expect_exit 0 skopeo copy -q --dest-tls-verify=false "oci:$tmp/oci:$1" "docker://127.0.0.1:5000/library/$2"; }
push base golang:1.22

cluster_init host --region SIN
start_member host --host
use_edges regions,run,launch,exec,read,destroy,watch host
has_host() { flyrpc machines --json 2>"$err" | jq -e 'length == 1 and .[0].host != null' >/dev/null; }
wait_for 30 "the host" has_host

step "a short name, arguments, a target and ignore files"
# buildah does not wait for its copy of a step's last output. A step that goes on to write more than a pipe holds
# cannot end before its message was copied.
cat >"$app/Dockerfile" <<'END'
FROM golang:1.22 AS first
ARG A
ARG B
ARG C
RUN echo "building with $A $B $C" && printf '%100000s\n' . && echo "$A $B $C" >/args
COPY . /app
ENTRYPOINT ["sh", "-c", "echo \"entry point: $RELEASE_COMMAND $0\"; exec \"$0\" \"$@\""]
CMD ["sleep", "1000"]
FROM first AS broken
RUN echo "own" error && printf '%100000s\n' . && exit 3
END
printf '[build]\nignorefile = "other"\n[build.args]\nA = "from file"\nB = 1\n[deploy]\nrelease_command = "cat /args"\n' \
    >"$app/fly.toml"
printf '*\n!public\n!logs/*/keep\n' >"$app/other"
echo public >"$app/.dockerignore"
touch "$app/"{public,private,logs/a,logs/old/keep}
C=environment expect_exit 0 deploy "$app" --build-target first --build-arg B=2 --build-arg C
expect_json 'type == "object"'
expect_text "$err" "building with from file 2 environment"
expect_text "$err" "entry point: 1 cat"
inside app 'cat /args; find /app -type f'
expect_equal "$(sort "$out" | xargs)" "/app/logs/old/keep /app/public from file 2 environment" "the image"

step "a volume starts with what a step after VOLUME has written there"
mkdir "$tmp/seeded"
printf 'FROM golang:1.22 AS base\nVOLUME /store\nFROM base\nRUN mkdir -p /store && echo pears >/store/list\n' \
    >"$tmp/seeded/Dockerfile"
expect_exit 0 deploy "$tmp/seeded" --name seeded
inside seeded 'cat /store/list /proc/mounts'
expect_text "$out" pears
expect_text "$out" " /store "
expect_exit 0 flyrpc apps destroy seeded

step "a mount with a relative target, on an image of a registry on loopback"
mkdir "$tmp/mounts.d"
echo apples >"$tmp/mounts.d/list"
printf 'FROM localhost:5000/library/golang:1.22\nWORKDIR /srv\nRUN --mount=source=list,target=list cat list >copy\n' \
    >"$tmp/mounts.d/Dockerfile"
expect_exit 0 deploy "$tmp/mounts.d" --name mounts
inside mounts 'cat /srv/copy'
expect_text "$out" apples

step "the cache keeps no step whose mounted file or stage has changed"
cat >>"$tmp/mounts.d/Dockerfile" <<'END'
FROM localhost:5000/library/golang:1.22
RUN --mount=type=bind,from=0,source=/srv,target=/first cat /first/copy >/copy
END
for fruit in pears apples; do
    echo "$fruit" >"$tmp/mounts.d/list"
    expect_exit 0 deploy "$tmp/mounts.d" --name mounts --pull always
    inside mounts 'cat /copy'
    expect_text "$out" "$fruit"
done
expect_exit 0 flyrpc apps destroy mounts

step "the target is kept, and a failed build ends with its own error"
expect_exit 0 deploy "$app" --plan
expect_json '.build_target == "first" and .build_args == {A: "from file", B: "1"}'
expect_exit 64 deploy "$app" --unset build-target
expect_text "$err" "own error"

step "a repository builds from a registry, and reads no image from this computer's files"
git init -q "$tmp/cloned"
cloned() { # EXIT-CODE DOCKERFILE
    printf '%b' "$2" >"$tmp/cloned/Dockerfile"
    git -C "$tmp/cloned" add .
    git -C "$tmp/cloned" -c user.name=a -c user.email=a@example.org commit -q -m a
    expect_exit "$1" deploy "file://$tmp/cloned"
}
cloned 64 "FROM oci:$tmp/oci:base"
expect_text "$err" "Dockerfile:1: a repository can name only registry images"
expect_exit 0 skopeo copy -q "oci:$tmp/oci:base" "docker-archive:$tmp/own.tar:own:1"
cloned 64 "ARG A=docker\nFROM \${A}-archive:$tmp/own.tar"
expect_text "$err" "is rejected by policy"
cloned 64 "FROM localhost/flyrpc-app" # the first step has built it
expect_text "$err" "a repository cannot use local images"
cloned 64 "FROM golang:1.22\nCOPY --from=flyrpc-app /args /args"
cloned 64 "ARG A=containers\nFROM \${A}-storage:[vfs@$tmp/store+$tmp/run]localhost/flyrpc-app"
expect_text "$err" "is rejected by policy"
cloned 0 'FROM golang:1.22 AS first\nFROM first\nCOPY --from=golang:1.22 /bin/cat /cat'

step "no build argument appears in a list of processes, also in a followed repository"
cat >"$tmp/cloned/Dockerfile" <<'END'
ARG BASE=missing
FROM $BASE
ARG PLAIN=none
ARG TMPDIR=/tmp
RUN echo "$PLAIN|$TMPDIR|$HTTP_PROXY" >/args && cat /proc/[0-9]*/cmdline >/processes; true
END
git -C "$tmp/cloned" -c user.name=a -c user.email=a@example.org commit -q -a -m a
flyrpc deploy --disk 20MB --worker --follow "$(git -C "$tmp/cloned" branch --show-current)" "file://$tmp/cloned" \
    --name followed --build-arg BASE=golang:1.22 --build-arg 'PLAIN=hush "1" $HOME' --build-arg TMPDIR=hush2 \
    --build-arg HTTP_PROXY=hush3 >"$tmp/follow.log" 2>&1 </dev/null &
client=$!
wait_for 120 "the followed deploy" grep -qs "from this computer" "$tmp/follow.log"
kill "$client"
inside followed 'cat /args'
expect_equal "$(cat "$out")" 'hush "1" $HOME|hush2|hush3' "the arguments"
inside followed 'cat /processes'
expect_text "$out" "--build-arg"
refuse_text "$out" hush

step "a followed branch refuses to drop them"
git -C "$tmp/cloned" -c user.name=a -c user.email=a@example.org commit -q --allow-empty -m a
flyrpc deploy --follow "$(git -C "$tmp/cloned" branch --show-current)" "file://$tmp/cloned" --name followed \
    --build-arg BASE=golang:1.22 >"$tmp/follow.log" 2>&1 </dev/null &
client=$!
wait_for 120 "the refusal" grep -qs "was built with the argument PLAIN" "$tmp/follow.log"
kill "$client" 2>/dev/null || true
inside followed 'cat /args'
expect_text "$out" hush2
expect_exit 0 flyrpc apps destroy followed

step "a repository's arguments reach the ONBUILD instructions of a base image and of a stage"
printf 'FROM golang:1.22\nONBUILD ARG COLOUR=none\nONBUILD RUN echo "$COLOUR" >/args\n' >"$tmp/onbuild"
expect_exit 0 buildah bud -q --isolation=chroot --format=docker -f "$tmp/onbuild" -t onbuild "$tmp/plain"
expect_exit 0 buildah push -q --tls-verify=false onbuild docker://127.0.0.1:5000/library/onbuild:1
cat >"$tmp/cloned/Dockerfile" <<'END'
FROM onbuild:1 AS first
ONBUILD ARG SIZE=none
FROM first
ARG OWN
RUN echo "$SIZE $OWN" >>/args
END
git -C "$tmp/cloned" -c user.name=a -c user.email=a@example.org commit -q -a -m a
expect_exit 0 deploy "file://$tmp/cloned" --name triggered --build-arg COLOUR=red --build-arg SIZE=9 --build-arg OWN=hush
expect_text "$err" "ONBUILD instruction declares the build argument COLOUR"
refuse_text "$err" "declares the build argument OWN"
inside triggered 'cat /args'
expect_equal "$(cat "$out")" $'red\n9 hush' "the arguments"
expect_exit 0 flyrpc apps destroy triggered

step "the password of a repository's URL stays out of the image, and so does one in a checkout"
git config --global "url.file://$tmp/.insteadOf" https://ada:sesame@git.example/
printf 'FROM golang:1.22\nCOPY .git/config /\n' >"$tmp/cloned/Dockerfile"
git -C "$tmp/cloned" -c user.name=a -c user.email=a@example.org commit -q -a -m a
expect_exit 0 deploy https://ada:sesame@git.example/cloned --name cloned
inside cloned 'cat /config'
expect_text "$out" "url = https://git.example/cloned"
refuse_text "$out" sesame
git -C "$tmp/cloned" remote add origin https://ada:sesame@git.example/cloned
printf 'FROM golang:1.22\nCOPY .git /git\n' >"$tmp/cloned/Dockerfile"
expect_exit 0 deploy "$tmp/cloned" --name cloned
expect_text "$err" "leaves out .git/config, which has a login"
inside cloned 'echo /git/*'
expect_text "$out" HEAD
refuse_text "$out" config
expect_exit 0 flyrpc apps destroy cloned

step "syntax that buildah lacks is named, or built with Docker"
printf 'FROM golang:1.22\nRUN --security=insecure true\n' >"$app/Dockerfile"
rm "$app/fly.toml"
expect_exit 64 deploy "$app" --unset build-target
expect_text "$err" "Dockerfile:2: buildah"
expect_text "$err" "does not support RUN --security"
touch "$tmp/docker-runs"
expect_exit 0 deploy "$app" --unset build-target --build-arg A=1
expect_text "$tmp/docker.log" "--build-arg A "

step "an index is resolved for Linux and the hosts, and large transfers show their bytes in a log"
head -c 20000000 /dev/urandom >"$tmp/large"
expect_exit 0 umoci insert --image "$tmp/oci:base" --tag large "$tmp/large" /large
expect_exit 0 umoci config --image "$tmp/oci:large" --config.env PORT=3000 --config.env FLY_X=1 \
    --config.exposedports 22/tcp
push base multi:small
push large multi:large
other=$(setarch linux32 uname -m)
arch=$(flyrpc machines --json | jq -r '.[0].host.arch')
entry() {
    skopeo inspect --raw --tls-verify=false "docker://127.0.0.1:5000/library/multi:$1" >"$tmp/manifest"
    printf '{"mediaType":"application/vnd.oci.image.manifest.v1+json","digest":"sha256:%s","size":%s,' \
        "$(sha256sum <"$tmp/manifest" | head -c 64)" "$(wc -c <"$tmp/manifest")"
    printf '"platform":{"os":"%s","architecture":"%s"}}' "$2" "$3"
}
expect_exit 0 curl -sf -X PUT -H 'Content-Type: application/vnd.oci.image.index.v1+json' \
    -d "{\"schemaVersion\":2,\"manifests\":[$(entry small linux "$other"),$(entry small freebsd "$arch"),
        $(entry large linux "$arch")]}" http://127.0.0.1:5000/v2/library/multi/manifests/1
expect_exit 0 setarch linux32 flyrpc deploy multi:1 --disk 20MB --memory 64MB --health none --json
for text in "pulling the image: 0 B of 2" "uploading the program: 2" "(100%)" "variable FLY_X"; do
    expect_text "$err" "$text"
done
inside multi "test -f /large && echo \$PORT"
expect_equal "$(cat "$out")" 3000 "PORT"

step "an upload omits ignored files"
echo 'worker: sleep 1000' >"$tmp/plain/Procfile"
mkdir "$tmp/plain/logs"
touch "$tmp/plain/"{.env,logs/a,logs/keep}
printf '.*\nlogs\n!logs/keep\n' >"$tmp/plain/.flylightignore"
expect_exit 0 deploy "$tmp/plain"
inside plain 'find . -type f'
expect_equal "$(sort "$out" | xargs)" "./Procfile ./logs/keep" "the uploaded files"
for name in app multi plain; do
    expect_exit 0 flyrpc apps destroy "$name"
done
