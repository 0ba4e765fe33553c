# container_image.sh - a small image of the host's programs, and containers of it that flykeeper runs without a node.
# After lib.sh and keeper.sh.
# shellcheck shell=bash disable=SC2154

layer=$tmp/layer

# add_programs NAME... - with their libraries
add_programs() {
    local name
    for name in "$@"; do
        cp -L "$(command -v "$name")" "$layer/usr/bin/"
        image_ldd "$(command -v "$name")" | grep -o '/[^ ]*'
    done | sed -E 's,^/lib,/usr/lib,' | sort -u | xargs cp -Ln --parents -t "$layer"
}

make_layer() {
    mkdir -p "$layer"/{usr/{bin,lib,lib64},etc,run,tmp,root}
    ln -s usr/bin usr/lib usr/lib64 "$layer"
    add_programs sh cat chroot df env grep id mknod setpriv sleep stat touch tty unshare
    cp "$layer"/usr/bin/{id,setuid-id}
    chmod 4755 "$layer/usr/bin/setuid-id"
    chmod 1777 "$layer/tmp"
    printf 'root:x:0:0::/root:/bin/sh\nwww:x:33:34::/tmp:/bin/sh\n' >"$layer/etc/passwd"
    printf 'root:x:0:\nwww:x:34:\nvideo:x:44:\n' >"$layer/etc/group"
}

# start_container SETTINGS SCRIPT [MEMBERS] - SETTINGS is the member "container" of vm.json, and sh runs SCRIPT
start_container() {
    start_vm "{image: {layers: [\"$layer\"]}, runtime: \"$runtime\", restart: \"no\", container: $1,
        command: [\"sh\", \"-c\", $(jq -n --arg script "$2" '$script')]} * (${3:-{\}})"
}

started() { settles '.state == "started"'; }

# says TEXT SCRIPT - the script prints exactly this in the container
says() {
    in_vm sh -c "$2"
    expect_equal "$(cat "$out" "$err")" "$1"
}

# fails_with TEXT SCRIPT
fails_with() {
    in_vm sh -c "$2"
    [ "$code" -ne 0 ] || fail "this succeeded: $2"
    expect_text "$err" "$1"
}
