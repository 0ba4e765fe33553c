#include "node/platform/runtime/standby/tool/tracker.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/standby/ballast.h"
#include "node/platform/runtime/standby/stream/control.h"
#include "node/platform/runtime/standby/tool/keepers.h"
#include "node/platform/runtime/standby/tool/qmp.h"
#include "node/platform/runtime/standby/tool/supervisor.h"
#include "proto/base/clock.h"
#include "proto/base/process.h"

#define RELAY_NODE "relay"
#define OTHER_RELAY_NODE "regrown"

enum { GRANULARITY = 4096, START_MS = 30000, START_POLL_MS = 5, STOP_MS = 90000, RESCAN_MS = 200 };

/* Returns the child, or -1 with errno. */
static pid_t spawn(struct fly_process process, const char *log)
{
    pid_t pid = -1;

    process.files[STDOUT_FILENO] = FLY_FILE_OPEN(log, O_WRONLY | O_CREAT | O_TRUNC);
    process.files[STDERR_FILENO] = FLY_FILE_COPY(STDOUT_FILENO);
    process.group = FLY_GROUP_OWN_SESSION;
    errno = fly_process_start(&process, &pid);
    return pid;
}

void tracker_check(void)
{
    static const char *const argv[] = {SUPERVISOR_DAEMON, "--version", NULL};
    const pid_t pid = spawn((struct fly_process){.argv = argv}, "/dev/null");
    int status = -1;

    if (pid < 0 || waitpid(pid, &status, 0) != pid || status != 0) {
        fail(SUPERVISOR_DAEMON " is not installed: apt install qemu-system-common qemu-utils");
    }
    const int fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    require(fuse >= 0, "open /dev/fuse (modprobe fuse)");
    (void)close(fuse);
}

/* Opens and locks what is at the image's path, once its loop device is gone. A keeper that was
 * starting when the others were ended may still come. -1: there is no such file. */
static int take_image(const struct group *g, size_t volume, bool gracefully)
{
    const int64_t until_ms = fly_clock_boot_ms() + STOP_MS;
    char path[PATH_MAX];
    const int fd =
        open(group_path(g, volume, group_place(g, volume), "disk", path), O_RDWR | O_CLOEXEC);

    require(fd >= 0 || errno == ENOENT, "open a volume's image");
    while (fd >= 0 && !lock_within(fd, RESCAN_MS)) {
        if (fly_clock_boot_ms() >= until_ms) {
            fail("volume '%s' is still in use", g->copy->volumes[volume]);
        }
        keepers_end(g, gracefully);
    }
    return fd;
}

/* Returns whether a volume was exported. */
static bool unmount_all(const struct group *g)
{
    char path[PATH_MAX];
    bool any = false;

    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        while (umount2(group_path(g, i, PLACE_LIVE, "disk", path), MNT_DETACH) == 0) {
            any = true;
        }
    }
    return any;
}

static void end_daemon(const struct group *g)
{
    const int lock = open(LAYOUT_TRACKER, O_RDONLY | O_CLOEXEC);

    (void)layout_set_lease(AT_FDCWD, 1);
    if (lock >= 0) {
        if (!lock_within(lock, STOP_MS)) {
            fail(SUPERVISOR_DAEMON " does not exit");
        }
        (void)close(lock);
    }
    if (unmount_all(g)) {
        keepers_kill_and_sync(g, false); /* the tracker may have been killed */
        if (access(SUPERVISOR_SYNCS, F_OK) != 0) {
            keepers_note_loss(g);
        }
    }
}

void tracker_stop(const struct group *g)
{
    end_daemon(g);
    keepers_end(g, false);
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        const int fd = take_image(g, i, false);
        if (fd >= 0) {
            require(fsync(fd) == 0, "sync a volume's image");
            (void)close(fd);
        }
    }
}

/* Like a VM, the tracker gets a scope of its own, which survives a restart of the agent's unit. At
 * shutdown systemd stops it after the VMs. */
pid_t tracker_spawn_self(const struct group *g, struct fly_process process)
{
    enum { SCOPE_WORDS = 6, ARGUMENTS_MAX = 4 };
    char self[PATH_MAX] = "";
    char unit[80];
    const char *argv[SCOPE_WORDS + ARGUMENTS_MAX + 2] = {
        "systemd-run", "--quiet", "--collect",
        "--scope",     unit,      "--property=Before=flylight-vms.service",
        self};

    require(readlink("/proc/self/exe", self, sizeof self - 1) > 0, "find flyvolume");
    (void)snprintf(unit, sizeof unit, "--unit=flyvolume-%s-%d", g->name, getpid());
    for (size_t i = 0; i < ARGUMENTS_MAX && process.argv[i] != NULL; i++) {
        argv[SCOPE_WORDS + 1 + i] = process.argv[i];
    }
    process.argv = access("/run/systemd/system", F_OK) == 0 ? argv : argv + SCOPE_WORDS;
    return spawn(process, "daemon.log");
}

/* `relayed_images` NULL: without a relay. */
static pid_t spawn_supervisor(const struct group *g, int64_t until_ms, const int *relayed_images)
{
    char until[24];
    char list[12 * STANDBY_VOLUMES_MAX + 1] = "";
    const char *const argv[] = {"--supervise", g->state_dir, until,
                                relayed_images != NULL ? list : NULL, NULL};

    (void)snprintf(until, sizeof until, "%" PRId64, until_ms);
    for (size_t i = 0; relayed_images != NULL && i < g->copy->n_volumes; i++) {
        (void)snprintf(list + strlen(list), sizeof list - strlen(list), "%d ", relayed_images[i]);
    }
    return tracker_spawn_self(g, (struct fly_process){.argv = argv});
}

void tracker_add_bitmap(size_t volume, const char *name, bool disabled)
{
    (void)qmp_run("block-dirty-bitmap-add",
                  json_pack("{s:s, s:s, s:i, s:b}", "node", qmp_name("disk", volume), "name", name,
                            "granularity", GRANULARITY, "disabled", disabled));
}

static json_t *raw_node(const char *kind, const char *below, size_t volume)
{
    return json_pack("{s:s, s:s, s:s, s:s}", "driver", "raw", "node-name", qmp_name(kind, volume),
                     "file", qmp_name(below, volume), "discard", "unmap");
}

static json_t *relay_node(const char *kind, size_t volume)
{
    return json_pack("{s:s, s:s, s:{s:s, s:s}, s:s, s:s}", "driver", "nbd", "node-name",
                     qmp_name(kind, volume), "server", "type", "unix", "path", RELAY_DISKS_SOCKET,
                     "export", qmp_name("", volume), "discard", "unmap");
}

/* The daemon refuses to delete the node that is in use. */
static void delete_unused_relay_nodes(size_t volume)
{
    (void)qmp_try("blockdev-del", json_pack("{s:s}", "node-name", qmp_name(RELAY_NODE, volume)));
    (void)qmp_try("blockdev-del",
                  json_pack("{s:s}", "node-name", qmp_name(OTHER_RELAY_NODE, volume)));
}

void tracker_reconnect_relay(size_t volume)
{
    const char *kind = RELAY_NODE;

    delete_unused_relay_nodes(volume);
    if (qmp_try("blockdev-add", relay_node(kind, volume)) == NULL) {
        kind = OTHER_RELAY_NODE;
        (void)qmp_run("blockdev-add", relay_node(kind, volume));
    }
    (void)qmp_run("blockdev-reopen",
                  json_pack("{s:[o]}", "options", raw_node("disk", kind, volume)));
    delete_unused_relay_nodes(volume);
}

/* `fd` -1: the relay has the image. */
static void add_nodes(size_t volume, int fd, uint64_t round)
{
    char name[LAYOUT_NAME_SIZE];

    if (fd < 0) {
        (void)qmp_run("blockdev-add", relay_node(RELAY_NODE, volume));
        (void)qmp_run("blockdev-add", raw_node("disk", RELAY_NODE, volume));
    } else {
        (void)qmp_run("blockdev-add", json_pack("{s:s, s:s, s:o, s:s, s:s}", "driver", "file",
                                                "node-name", qmp_name("disk", volume), "filename",
                                                json_sprintf("/proc/self/fd/%d", fd), "locking",
                                                "off", "discard", "unmap"));
    }
    (void)qmp_run("blockdev-add", raw_node("top", "disk", volume));
    if (round != 0) {
        tracker_add_bitmap(volume, layout_name("r", round, name), false);
    }
}

static void start_daemon(const struct group *g, int64_t until_ms, uint64_t round, bool relayed)
{
    int images[STANDBY_VOLUMES_MAX] = {0};
    const size_t count = g->copy->n_volumes;

    end_daemon(g);
    keepers_end(g, true);
    for (size_t i = 0; i < count; i++) {
        images[i] = take_image(g, i, true);
        if (images[i] < 0) {
            fail_because(CAUSE(VOLUME_MISSING), "volume '%s' does not exist on the host",
                         g->copy->volumes[i]);
        }
        require(fcntl(images[i], F_SETFD, 0) == 0, "pass an image on");
    }
    const int64_t began_ms = fly_clock_boot_ms();
    if (until_ms <= began_ms) {
        fail("the lease ended while the app was stopping");
    }
    (void)unlink("qmp");
    ballast_make_room(g->state_dir); /* for the tracker's process id */
    const pid_t pid = spawn_supervisor(g, until_ms, relayed ? images : NULL);
    require(pid > 0, "start the tracker");
    while (!qmp_connect()) {
        if (waitpid(pid, NULL, WNOHANG) == pid || fly_clock_boot_ms() - began_ms > START_MS) {
            fail(SUPERVISOR_DAEMON " did not start: see %s/standby/%s/daemon.log", g->state_dir,
                 g->name);
        }
        pause_ms(START_POLL_MS);
    }
    for (size_t i = 0; i < count; i++) {
        add_nodes(i, relayed ? -1 : images[i], round);
        (void)close(images[i]);
    }
}

static void mark_sealed(void)
{
    require(mknod("sealed", S_IFREG | 0600, 0) == 0 || errno == EEXIST, "seal the volumes");
}

static void end_exports(const struct group *g)
{
    int locks[STANDBY_VOLUMES_MAX] = {0};
    const size_t count = g->copy->n_volumes;

    keepers_end(g, true);
    for (size_t i = 0; i < count; i++) {
        locks[i] = group_is_exported(g, i) ? take_image(g, i, true) : -1;
    }
    if (!qmp_unexport("fuse")) {
        fail(SUPERVISOR_DAEMON " does not end its exports");
    }
    for (size_t i = 0; i < count; i++) {
        if (locks[i] >= 0) {
            (void)close(locks[i]);
        }
    }
    (void)unmount_all(g);
}

static void discard_daemon(void)
{
    (void)layout_set_lease(AT_FDCWD, 1);
}

void tracker_start(const struct group *g, int64_t until_ms, uint64_t round, bool relayed)
{
    char path[PATH_MAX];

    group_lock_volumes(g);
    mark_sealed();
    on_failure(discard_daemon); /* the next attempt must not meet a half-configured one */
    const bool runs = layout_set_lease(AT_FDCWD, until_ms) && qmp_connect();
    if (runs) {
        end_exports(g);
    }
    if (!runs || relayed != group_is_relayed(g)) {
        start_daemon(g, until_ms, round, relayed);
    }
    group_put(g, PLACE_LIVE);
    group_mark(g, true);
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        (void)qmp_run("block-export-add",
                      json_pack("{s:s, s:s, s:s, s:s, s:b, s:s}", "type", "fuse", "id",
                                qmp_name("fuse", i), "node-name", qmp_name("top", i), "mountpoint",
                                group_path(g, i, PLACE_LIVE, "disk", path), "writable", true,
                                "allow-other", "off"));
    }
    keepers_end(g, false); /* a keeper that began before may not see the new mounts */
    require(unlink("sealed") == 0, "unseal the volumes");
    on_failure(NULL);
}

void tracker_seal(const struct group *g)
{
    if (!qmp_connect()) {
        fail(SUPERVISOR_DAEMON " is not running");
    }
    mark_sealed();
    end_exports(g);
}

void tracker_release(const struct group *g)
{
    group_lock_volumes(g);
    if (layout_is_tracked(AT_FDCWD)) {
        tracker_seal(g);
    }
    if (access(LAYOUT_TRACKER, F_OK) == 0) {
        tracker_stop(g);
    }
    group_put(g, PLACE_LIVE);
    group_mark(g, false);
}
