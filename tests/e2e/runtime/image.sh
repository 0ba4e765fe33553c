#!/bin/bash
# A VM whose whole file system is an image, and volumes: what flykeeper makes of unpacked layers.
# Labels: slow
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
. "$(dirname "${BASH_SOURCE[0]}")/../lib/keeper.sh"
needs mke2fs

layers=$tmp/layers

# add_program NAME... - the host's, with its libraries, into the lowest layer
add_program() {
    local name
    for name in "$@"; do
        cp -L "$(command -v "$name")" "$layers/0/usr/bin/"
        image_ldd "$(command -v "$name")" | grep -o '/[^ ]*'
    done | sort -u | while read -r name; do
        mkdir -p "$layers/0/$(dirname "$(realpath -s "/usr${name#/usr}")")"
        cp -L "$name" "$layers/0/usr${name#/usr}"
    done
}

# The layers as their makers pack them: what a higher one hides has names that begin with .wh.
make_layers() {
    local l=$layers/0
    mkdir -p "$l"/{usr/{bin,lib,lib64},dev,proc,sys,run,root,tmp,etc,srv/{covered,opaque},var/lib/db,home/www}
    ln -s usr/bin usr/lib usr/lib64 "$l"
    add_program sh cat chown env find grep id ln ls md5sum mkdir rm setpriv sleep
    chmod 1777 "$l/tmp"
    printf 'root:x:0:0:root:/root:/bin/sh\ndb:x:70:71::/var/lib/db:/bin/sh\nwww:x:33:34::/home/www:/bin/sh\n' >"$l/etc/passwd"
    printf 'root:x:0:\ndb:x:71:\nwww:x:34:\ntls:x:80:www\n' >"$l/etc/group"
    ln -s /dev/stdout "$l/var/log"
    ln -s ../run/nowhere/resolv.conf "$l/etc/resolv.conf"
    echo old | tee "$l/srv/gone" "$l/srv/changed" "$l/srv/opaque/below" "$l/srv/covered/below" >"$l/srv/one"
    ln "$l/srv/one" "$l/srv/two"
    echo odd >"$l/srv/odd"
    chown 65535:4711 "$l/srv/odd"
    cp -L /bin/true "$l/srv/setuid"
    chmod 6755 "$l/srv/setuid"
    chown 33:34 "$l/home/www"
    chmod 0700 "$l/home/www"

    l=$layers/1
    mkdir -p "$l/srv/opaque"
    touch "$l/srv/.wh.gone" "$l/srv/.wh.covered" "$l/srv/opaque/.wh..wh..opq"
    echo new | tee "$l/srv/changed" >"$l/srv/opaque/above"
    chown 70:71 "$l/srv/changed"
    chmod 0640 "$l/srv/changed"
    chmod 0710 "$l/srv/opaque"
}

# As the host's store has them: what overlayfs takes for hidden.
store_layers() {
    python3 -c 'import os, stat, sys
for top, _, names in os.walk(sys.argv[1]):
    for name in names:
        if name == ".wh..wh..opq":
            os.setxattr(top, "trusted.overlay.opaque", b"y")
        elif name.startswith(".wh."):
            os.mknod(f"{top}/{name[4:]}", stat.S_IFCHR)
        if name.startswith(".wh."):
            os.unlink(f"{top}/{name}")' "$layers"
}

# image [MEMBERS] - vm.json's, of the two layers
image() { echo "image: ({layers: [\"$layers/0\", \"$layers/1\"]} + {${1:-}})"; }

step "a VM of two layers"
make_layers
store_layers
start_vm "{$(image), disk_bytes: 30000000, command: [\"sleep\", \"1000\"]}"
settles '.state == "started"'

step "an entry point prepares a folder and becomes another user, as those of databases do"
in_vm sh -c 'mkdir /var/lib/db/data && chown db:db /var/lib/db/data && rm /srv/one && echo mine >/srv/changed &&
    exec setpriv --reuid=db --regid=db --init-groups sh -c "id; echo kept >/var/lib/db/data/word; ls /root/x /srv/odd; echo no >/srv/odd"'
expect_text "$out" "uid=70(db) gid=71(db)"
expect_text "$err" "cannot create /srv/odd: Permission denied"
[ "$(cat "$layers/1/srv/changed")" = new ] || fail "the VM writes to its image's layer"

step "its name is the VM's, and what it wrote stays when it or its keeper is killed"
in_vm cat /etc/hosts /etc/hostname /etc/resolv.conf
expect_text "$out" "127.0.0.1 $id"
stays() {
    settles '.state == "started"'
    in_vm sh -c 'cat /var/lib/db/data/word /srv/changed; ls /srv'
    expect_equal "$(tr '\n' ' ' <"$out")" "kept mine changed odd opaque setuid two " "the files of the VM"
}
ctl '{"do":"restart","grace_ms":0}'
wait_for 30 "it to start again" eval 'in_vm id; [ "$code" -eq 0 ]'
stays
for after in 0 0.02 0.05 0.1; do
    kill -KILL "$(cat "$vm/lock")"
    wait_for 30 "the keeper to end" keeper_ended
    expect_exit 0 flykeeper "$vm"
    sleep "$after"
done
stays
in_vm sh -c 'rm /etc/hosts; mkdir /srv/many; i=0; while : >"/srv/many/$i"; do i=$((i + 1)); done'
expect_text "$err" "cannot create /srv/many"
in_vm sh -c 'cat /dev/zero >/srv/all'
expect_text "$err" "No space left on device"
kill -KILL "$(cat "$vm/lock")"
wait_for 30 "the keeper to end" keeper_ended
expect_exit 0 flykeeper "$vm"
settles '.state == "started"'
in_vm rm -r /srv/all /srv/many
stays
end_keeper

step "the image's user, folder and home"
who='id; pwd; echo "home $HOME"; grep -E "^(Cap|NoNew)" /proc/self/status; echo logged >/var/log'
start_vm "{$(image 'user: "www", folder: "/srv/opaque"'), command: [\"sh\", \"-c\", $(jq -n --arg w "$who; sleep 1000" '$w')]}"
for words in "uid=33(www) gid=34(www) groups=34(www),80(tls)" "/srv/opaque" "home /home/www" "CapEff:	0000000000000000" \
    "NoNewPrivs:	1" "logged"; do
    expect_log "out $words"
done
in_vm sh -c "${who%;*}"
expect_text "$out" "uid=33(www) gid=34(www) groups=34(www),80(tls)"
expect_text "$out" "/srv/opaque"
expect_text "$out" "home /home/www"
end_keeper

step "a folder and variables of its user, for which the image has no place"
mkdir "$tmp/app"
echo new >"$tmp/app/word"
printf 'HOME=/own\0' >"$tmp/env"
start_vm "{$(image 'folder: "/srv"'), folder: \"$tmp/app\", env_file: \"$tmp/env\", restart: \"no\",
    command: [\"sh\", \"-c\", \"pwd; cat word; echo home \$HOME\"]}"
settles '.state == "stopped"'
for words in /app new "home /own"; do
    expect_log "out $words"
done
end_keeper

step "127 layers"
many=()
for i in {2..126}; do
    mkdir -p "$layers/$i/many"
    echo "$i" >"$layers/$i/top"
    touch "$layers/$i/many/$i"
    many+=("$layers/$i")
done
start_vm "{restart: \"no\", image: {layers: ([\"$layers/0\", \"$layers/1\"] + $(printf '%s\n' "${many[@]}" | jq -Rn '[inputs]'))},
    command: [\"sh\", \"-c\", \"cat /top; ls /many | grep -c .\"]}"
settles '.state == "stopped"'
expect_log "out 126"
expect_log "out 125"
end_keeper

step "volumes: another VM with other ids finds the files of the same users, with an image and without"
mkdir -p "$tmp/volume/inner" "$tmp/empty"
chown 70:71 "$tmp/volume"
volumes="volumes: [{source: \"$tmp/volume/inner\", path: \"/srv/new/volume/inner\"}, {source: \"$tmp/volume\", path: \"/srv/new/volume\"}]"
start_vm "{$(image 'user: "db"'), $volumes, restart: \"no\", command: [\"sh\", \"-c\", \"echo kept >/srv/new/volume/word\"]}"
settles '.state == "stopped"'
end_keeper
expect_equal "$(stat -c %u:%g "$tmp/volume/word")" 70:71 "its owner"
# an empty one is the user's whose folder it covers
start_vm "{$(image 'user: "www"'), volumes: [{source: \"$tmp/empty\", path: \"/home/www\"}], restart: \"no\",
    command: [\"sh\", \"-c\", \"echo mine >/home/www/word\"]}"
settles '.state == "stopped"'
end_keeper
expect_equal "$(stat -c %u:%g:%a "$tmp/empty")" 33:34:700 "the owner of what was empty"
ids=$((ids + 65536))
start_vm "{$volumes, restart: \"no\", command: [\"sh\", \"-c\", \"stat -c %u:%g /srv/new/volume/word; cat /srv/new/volume/word; touch /srv/new/volume/inner/x\"]}"
settles '.state == "stopped" or .state == "failed"'
expect_log "out 70:71"
expect_log "out kept"
end_keeper

step "a volume that is in use, or being copied, is waited for"
truncate -s 30M "$tmp/disk"
expect_exit 0 mke2fs -qF -t ext4 "$tmp/disk"
exec 9<"$tmp/disk"
flock 9
start_vm "{volumes: [{source: \"$tmp/disk\", path: \"/x\"}], restart: \"no\", command: [\"ls\", \"-A\", \"/x\"]}"
sleep 0.5
state_is '.state == "creating"' || fail "it did not wait"
exec 9<&-
settles '.state == "stopped"'
end_keeper

step "what cannot be is said in words"
# fails_with WORDS JSON
fails_with() {
    start_vm "{restart: \"no\", command: [\"true\"]} + $2"
    settles '.state == "failed"'
    expect_text "$vm/state.json" "$1"
    end_keeper
}
fails_with "the image has no user 'nobody'" "{$(image 'user: "nobody"')}"
fails_with "the image has no user '65536'" "{$(image 'user: "65536"')}"
fails_with "cannot run no-such: No such file" "{$(image), command: [\"no-such\"]}"
fails_with "/no-such-layer: No such file" '{image: {layers: ["/no-such-layer"]}}'
fails_with "ID-mapped mounts are not supported" '{image: {layers: ["/proc"]}}'
fails_with "cannot mount the volume at /x: No such file" '{volumes: [{source: "/no-such-volume", path: "/x"}]}'
fails_with "/lib/x" "{volumes: [{source: \"$tmp\", path: \"/lib/x\"}]}"
# where no disk of its own can be made, what it writes goes to the host's folder, which must be able to have it
mkdir -p "$tmp"/over/{lower,upper,work}
mount -t overlay -o "lowerdir=$tmp/over/lower,upperdir=$tmp/over/upper,workdir=$tmp/over/work" none "$vm"
fails_with "not itself on overlayfs" "{$(image)}"
umount "$vm"

step "links of an image end at its root"
mkdir "$tmp/outside" "$layers/out"
echo host >"$tmp/outside/hosts"
ln -s "$tmp/outside" "$layers/out/etc"
fails_with "cannot write to /etc in the image" "{image: {layers: [\"$layers/out\"]}}"
mkdir -p "$layers/0$tmp/outside"
start_vm "{restart: \"no\", image: {layers: [\"$layers/0\", \"$layers/out\"]}, command: [\"cat\", \"$tmp/outside/hosts\"]}"
settles '.state == "stopped"'
expect_log "out 127.0.0.1 $id"
end_keeper
expect_equal "$(cat "$tmp/outside/hosts")" host "the host's file"
