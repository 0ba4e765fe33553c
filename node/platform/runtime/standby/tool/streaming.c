#include "node/platform/runtime/standby/tool/streaming.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/volume_image.h"
#include "node/platform/runtime/standby/stream/control.h"
#include "node/platform/runtime/standby/tool/cut.h"
#include "node/platform/runtime/standby/tool/qmp.h"
#include "node/platform/runtime/standby/tool/snapshot.h"
#include "node/platform/runtime/standby/tool/tracker.h"
#include "proto/base/clock.h"

#define NEXT_BITMAP "next"

enum { SECTOR = 512, POLL_MS = 100, DETACH_MS = 120000, ATTRIBUTE_CACHE_MS = 1100 };

static void ask(const struct group *g, int relay, const struct relay_order *order, int fd)
{
    struct stream_status status;

    if (relay_ask(relay, order, fd)) {
        return;
    }
    if (stream_status_find(AT_FDCWD, g->copy->id, &status) && status.round == order->round &&
        status.cause[0] != '\0') {
        fail("%s", status.cause);
    }
    fail("the stream to the standby was interrupted");
}

static int connect_to_relay(void)
{
    const int relay = relay_connect(AT_FDCWD, 0);

    require(relay >= 0, "reach the relay");
    return relay;
}

static void begin(const struct group *g, int relay, const Fly__V1__StandbyOrder *order,
                  const uint8_t key[static PSK_KEY_SIZE])
{
    struct relay_order first = {.verb = RELAY_BEGIN,
                                .id = order->round->stream,
                                .round = order->round->id,
                                .own_slice = order->round->primary};
    struct in6_addr address;

    if (order->address.len != sizeof address || order->port > UINT16_MAX) {
        fail("invalid order");
    }
    memcpy(&address, order->address.data, sizeof address);
    memcpy(first.key, key, sizeof first.key);
    const int socket = psk_channel_open_socket(&address, (uint16_t)order->port);
    require(socket >= 0, "connect to the standby");
    ask(g, relay, &first, socket);
    (void)close(socket);
}

/* The relay sends every write from BEGIN on, and the snapshot's map has all earlier ones. */
void streaming_join(const struct group *g, const Fly__V1__StandbyOrder *order,
                    const uint8_t key[static PSK_KEY_SIZE])
{
    static struct snapshot_volume volumes[STANDBY_VOLUMES_MAX];
    const Fly__V1__StandbyRound *round = order->round;
    const struct relay_order commit = {.verb = RELAY_COMMIT, .round = round->id};
    const int relay = connect_to_relay();

    cut_exclude_growth(g);
    snapshot_inspect(g, round->base_round, volumes);
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        if (i >= round->n_sizes || volumes[i].size != round->sizes[i] || volumes[i].changed < 0) {
            fail("volume '%s' needs another round first", g->copy->volumes[i]);
        }
    }
    begin(g, relay, order, key);
    snapshot_take_map(g, volumes, round->base_round, round->id);
    for (uint32_t i = 0; i < g->copy->n_volumes; i++) {
        snapshot_select(g, i);
        for (uint64_t start = 0, end = 0;
             snapshot_next(SNAPSHOT_CHANGED, &start, &end, volumes[i].size); start = end) {
            const struct relay_order resend = {.verb = RELAY_RESEND,
                                               .round = round->id,
                                               .volume = i,
                                               .offset = start,
                                               .size = end - start};
            ask(g, relay, &resend, -1);
        }
    }
    snapshot_release();
    ask(g, relay, &commit, -1);
    ask(g, relay, &commit, -1);
}

static void remove_next_bitmap(size_t volume)
{
    (void)qmp_try("block-dirty-bitmap-remove",
                  json_pack("{s:s, s:s}", "node", qmp_name("disk", volume), "name", NEXT_BITMAP));
}

/* The daemon marks a block after the relay has queued it. A write that the new bitmap lacks
 * therefore precedes the barrier. */
void streaming_checkpoint(const struct group *g)
{
    struct stream_status status;
    char name[LAYOUT_NAME_SIZE];

    if (!stream_status_find(AT_FDCWD, g->copy->id, &status) || status.state != STREAM_STATE(LIVE) ||
        !qmp_connect()) {
        return;
    }
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        remove_next_bitmap(i);
        tracker_add_bitmap(i, NEXT_BITMAP, false);
    }
    ask(g, connect_to_relay(), &(struct relay_order){.verb = RELAY_BARRIER, .round = status.round},
        -1);
    (void)layout_name("r", status.round, name);
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        const char *node = qmp_name("disk", i);
        json_t *clear = json_pack("{s:s, s:{s:s, s:s}}", "type", "block-dirty-bitmap-clear", "data",
                                  "node", node, "name", name);
        json_t *merge = json_pack("{s:s, s:{s:s, s:s, s:[s]}}", "type", "block-dirty-bitmap-merge",
                                  "data", "node", node, "target", name, "bitmaps", NEXT_BITMAP);
        (void)qmp_run("transaction", json_pack("{s:[o, o]}", "actions", clear, merge));
        remove_next_bitmap(i);
    }
}

/* --- for volumes.sh --- */

static bool relays_directory(const struct group *g, const char *directory, size_t *volume)
{
    char path[PATH_MAX];

    if (g->copy == NULL || !group_is_relayed(g)) {
        return false;
    }
    for (*volume = 0; *volume < g->copy->n_volumes; (*volume)++) {
        if (strcmp(group_path(g, *volume, PLACE_LIVE, "", path), directory) == 0) {
            return true;
        }
    }
    return false;
}

/* Does not lock the group, because a round may hold that lock while it waits for the caller's.
 * False: no relay has the working directory's volume. */
static bool enter_group(struct group *g, size_t *volume)
{
    static char state_dir[PATH_MAX];
    char directory[PATH_MAX];
    glob_t groups = {.gl_pathc = 0};
    bool found = false;

    require(realpath("../../..", state_dir) != NULL && realpath(".", directory) != NULL &&
                chdir(state_dir) == 0,
            "find the volume's group");
    *g = (struct group){.state_dir = state_dir};
    (void)glob("standby/[0-9a-f]*", 0, NULL, &groups);
    for (size_t i = 0; i < groups.gl_pathc && !found; i++) {
        layout_free(g->copy);
        g->copy =
            chdir(state_dir) == 0 && chdir(groups.gl_pathv[i]) == 0 ? layout_read(AT_FDCWD) : NULL;
        found = relays_directory(g, directory, volume);
    }
    globfree(&groups);
    return found;
}

/* Returns the new size, which an interrupted growth may have made larger than `size`. */
static uint64_t extend_file(const struct group *g, size_t volume, uint64_t size)
{
    struct volume_image image;
    struct stat info;
    const int directory = group_open_below_export(g, volume);
    const int fd = openat(directory, "disk", O_RDWR | O_CLOEXEC);

    require(fd >= 0 && fstat(fd, &info) == 0 && volume_image_read(directory, "disk", &image),
            "open a volume's image");
    size = size > (uint64_t)info.st_size ? size : (uint64_t)info.st_size;
    size = (size + SECTOR - 1) / SECTOR * SECTOR;
    require(image.thin || fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)size) == 0 ||
                errno == EOPNOTSUPP,
            "reserve space for the volume");
    require(ftruncate(fd, (off_t)size) == 0 && fsync(fd) == 0, "extend the volume's image");
    return size;
}

/* An NBD connection has a fixed size, so the daemon gets a new one. */
void streaming_grow(uint64_t size)
{
    static struct snapshot_volume volumes[STANDBY_VOLUMES_MAX];
    static struct group g;
    size_t volume = 0;

    if (!enter_group(&g, &volume)) {
        return;
    }
    snapshot_inspect(&g, 0, volumes); /* waits for any snapshot, whose owner has the monitor */
    size = extend_file(&g, volume, size);
    tracker_reconnect_relay(volume);
    (void)qmp_run("block_resize", json_pack("{s:s, s:I}", "node-name", qmp_name("top", volume),
                                            "size", (json_int_t)size));
    pause_ms(ATTRIBUTE_CACHE_MS); /* until then, FUSE may report the old size */
}

void streaming_detach(void)
{
    const int64_t until_ms = fly_clock_boot_ms() + DETACH_MS;
    static struct group g;
    struct stream_status status;
    size_t volume = 0;

    if (!enter_group(&g, &volume)) {
        return;
    }
    while (stream_status_find(AT_FDCWD, g.copy->id, &status) &&
           status.state != STREAM_STATE(NONE)) {
        if (fly_clock_boot_ms() >= until_ms) {
            fail("the cluster has not recorded the standby as stale");
        }
        (void)relay_tell(AT_FDCWD, &(struct relay_order){.verb = RELAY_WANT_END});
        pause_ms(POLL_MS);
    }
}
