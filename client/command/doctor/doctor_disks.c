#include "client/command/doctor/doctor_disks.h"

#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "client/command/doctor/doctor_twin_volumes.h"
#include "client/command/doctor/leftover_findings.h"
#include "client/lib/config/own_node.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/disk_space.h"

#define SPACE(name) FLY__V1__HOST_DISK_SPACE__HOST_DISK_SPACE_##name

enum { MB = 1000000, SLICE_DIGITS = 6, OUTGROWN_PERCENT_MAX = 10 };
/* A small file system cannot use about 15% of its volume. */
enum { VOLUME_PERCENT_MAX = 90, SMALL_VOLUME_PERCENT_MAX = 75, SMALL_VOLUME_BYTES = 1000000000 };

static bool is_alive(const Fly__V1__Member *m)
{
    return m->state == FLY__V1__MEMBER_STATE__MEMBER_ALIVE;
}

static bool has_failed(const Fly__V1__Member *m)
{
    return is_alive(m) && m->disk_failed;
}

/* --- failed disks --- */

void doctor_check_failed_disks(struct doctor *d, const Fly__V1__MembersReply *all)
{
    char fix[DOCTOR_TEXT_SIZE];

    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        if (!has_failed(m)) {
            continue;
        }
        (void)snprintf(fix, sizeof fix,
                       "on %s: see the errors with sudo dmesg, then switch the machine off, and "
                       "repair or replace its disk",
                       m->name);
        doctor_put(
            d, FINDING_DISK_FAILED, m->name,
            doctor_text(d,
                        "the disk of %s has failed: it returns I/O errors, hangs, or has "
                        "turned read-only, so the host renews no leases and takes no replicas",
                        m->name),
            fix);
        doctor_alert(d, "failed_disk:%s", m->name);
        doctor_mark_overdue(d); /* the node has already seen it several times */
    }
}

static bool is_on_failed_disk(const Fly__V1__MembersReply *all, const Fly__V1__Machine *machine)
{
    for (size_t i = 0; machine->host != NULL && i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        for (size_t k = 0; has_failed(m) && k < m->n_slices; k++) {
            if (strcmp(m->slices[k]->slice, machine->slice) == 0) {
                return true;
            }
        }
    }
    return false;
}

void doctor_omit_failed_hosts(const Fly__V1__MembersReply *all, struct machine_list *list)
{
    size_t kept = 0;

    for (size_t i = 0; i < list->count; i++) {
        if (!is_on_failed_disk(all, list->machines[i])) {
            list->machines[kept++] = list->machines[i];
        }
    }
    list->count = kept;
}

/* --- nodes that cannot be checked, whose alerts must stay as they are --- */

static bool is_peer(const Fly__V1__Member *m)
{
    for (size_t i = 0; i < m->n_roles; i++) {
        if (strcmp(m->roles[i], "peer") == 0) {
            return true;
        }
    }
    return false;
}

/* A machine that was installed again has its old name. */
static bool answers(const Fly__V1__MembersReply *all, const char *name)
{
    for (size_t i = 0; i < all->n_members; i++) {
        const Fly__V1__Member *m = all->members[i];
        if (is_alive(m) && m->serving && !m->disk_failed && strcmp(m->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* The name of a peer that does not answer, by an index below count_nodes(); NULL: it answers. */
static const char *silent_peer(const Fly__V1__MembersReply *all, size_t index)
{
    if (index >= all->n_members) {
        return all->missing[index - all->n_members];
    }
    const Fly__V1__Member *m = all->members[index];
    return is_peer(m) && !answers(all, m->name) ? m->name : NULL;
}

static size_t count_nodes(const Fly__V1__MembersReply *all)
{
    return all->n_members + all->n_missing;
}

/* A node's own machine is usually called NODE, or NODE-SLICE. */
static bool is_named_after(const Fly__V1__Machine *machine, const char *node)
{
    const size_t size = strlen(node);

    if (strncmp(machine->name, node, size) != 0) {
        return false;
    }
    const char *rest = machine->name + size;
    return rest[0] == '\0' ||
           (rest[0] == '-' && strncmp(rest + 1, machine->slice, SLICE_DIGITS + 1) == 0);
}

static bool belongs_to_silent_peer(const Fly__V1__MembersReply *all,
                                   const Fly__V1__Machine *machine)
{
    for (size_t i = 0; i < count_nodes(all); i++) {
        const char *node = silent_peer(all, i);
        if (node != NULL && is_named_after(machine, node)) {
            return true;
        }
    }
    return false;
}

static bool belongs_to_member(const Fly__V1__MembersReply *all, const Fly__V1__Machine *machine)
{
    for (size_t i = 0; i < all->n_members; i++) {
        if (is_named_after(machine, all->members[i]->name)) {
            return true;
        }
    }
    return false;
}

static bool lists_machine_of(const struct machine_list *list, const char *node)
{
    for (size_t i = 0; i < list->count; i++) {
        if (is_named_after(list->machines[i], node)) {
            return true;
        }
    }
    return false;
}

/* --- free space --- */

static Fly__V1__HostDiskSpace verdict_of(const Fly__V1__Host *host)
{
    return host == NULL || host->disk_bytes == 0 ? SPACE(UNKNOWN) : host->disk_space;
}

static void report_shortage(struct doctor *d, const Fly__V1__Machine *m,
                            Fly__V1__HostDiskSpace verdict)
{
    char fix[DOCTOR_TEXT_SIZE];

    if (verdict == SPACE(NO_INODES)) {
        (void)snprintf(fix, sizeof fix,
                       "delete files on %s: sudo du --inodes -x /var shows where they are; or run "
                       "flyrpc images prune",
                       m->name);
        (void)doctor_text(d, "%s has run out of inodes, so deploys fail although %llu MB are free",
                          m->name, (unsigned long long)m->host->disk_free_bytes / MB);
    } else {
        (void)snprintf(fix, sizeof fix,
                       "free disk space on %s: destroy unused apps, remove volumes and snapshots, "
                       "or run flyrpc images prune",
                       m->name);
        (void)doctor_text(d,
                          "%s has %llu MB of %llu MB free; at %llu MB, deploys fail and the disks "
                          "of VMs stop growing",
                          m->name, (unsigned long long)m->host->disk_free_bytes / MB,
                          (unsigned long long)m->host->disk_bytes / MB,
                          (unsigned long long)disk_space_reserve(m->host->disk_bytes) / MB);
    }
    doctor_put(d, FINDING_HOST_DISK_LOW, m->name, d->text, fix);
    doctor_alert(d, "disk:host/%s", m->name);
}

void doctor_check_disk_space(struct doctor *d, const Fly__V1__MembersReply *all,
                             const struct machine_list *list)
{
    const size_t before = d->wrong;
    size_t hosts = 0;

    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__Machine *m = list->machines[i];
        const Fly__V1__HostDiskSpace verdict = verdict_of(m->host);
        const bool silent = belongs_to_silent_peer(all, m);
        if (verdict == SPACE(UNKNOWN) || silent || strcmp(m->state, "unreachable") == 0) {
            if (m->host != NULL || silent || belongs_to_member(all, m)) {
                doctor_unknown(d, "disk:host/%s", m->name);
            }
        } else if (verdict == SPACE(ENOUGH)) {
            hosts++;
        } else {
            report_shortage(d, m, verdict);
        }
    }
    for (size_t i = 0; i < count_nodes(all); i++) {
        const char *node = silent_peer(all, i);
        if (node != NULL && !lists_machine_of(list, node)) {
            doctor_unknown(d, "disk:host/"); /* the name of its machine is not known */
        }
    }
    if (hosts > 0 && d->wrong == before) {
        doctor_pass(d, "host disks",
                    doctor_text(d, "hosts with enough free disk space: %zu", hosts));
    }
}

void doctor_check_local_disk(struct doctor *d, const Fly__V1__MembersReply *all)
{
    char folder[SETTINGS_PATH_SIZE];
    struct statvfs disk;

    for (size_t i = 0; i < all->n_members; i++) {
        if (all->members[i]->self && has_failed(all->members[i])) {
            return;
        }
    }
    if (!own_node_folder(folder) || statvfs(folder, &disk) != 0 || disk.f_blocks == 0) {
        return;
    }
    const bool is_low = disk_space_is_low((uint64_t)disk.f_blocks * disk.f_frsize,
                                          (uint64_t)disk.f_bavail * disk.f_frsize);
    const bool lacks_inodes = disk_space_lacks_inodes(disk.f_files, disk.f_favail);
    (void)doctor_text(d, "%u %% free%s on the disk that stores the local node's log (%.200s)",
                      (unsigned)(disk.f_bavail * 100 / disk.f_blocks),
                      lacks_inodes ? ", but too few inodes," : "", folder);
    if (is_low || lacks_inodes) {
        doctor_put(d, FINDING_LOCAL_DISK_LOW, NULL, d->text,
                   "free up disk space, or move the directory to another disk");
    } else {
        doctor_pass(d, "disk", d->text);
    }
}

/* --- volumes --- */

static void check_volume(struct doctor *d, const Fly__V1__HostVolume *v)
{
    const unsigned percent =
        v->size_bytes < SMALL_VOLUME_BYTES ? SMALL_VOLUME_PERCENT_MAX : VOLUME_PERCENT_MAX;
    char fix[DOCTOR_TEXT_SIZE];

    if (v->size_bytes > 0 && v->used_bytes >= v->size_bytes / 100 * percent) {
        (void)snprintf(fix, sizeof fix, "delete files, or run flyrpc volume grow %s SIZE", v->name);
        doctor_add(d, &(struct finding){
                          .code = FINDING_VOLUME_NEARLY_FULL,
                          .subject = v->name,
                          .target = v->n_apps > 0 ? v->apps[0] : "",
                          .summary = doctor_text(
                              d, "volume %s of %s is nearly full: %llu MB of %llu MB are used",
                              v->name, v->subject, (unsigned long long)v->used_bytes / MB,
                              (unsigned long long)v->size_bytes / MB),
                          .fix = fix});
        doctor_alert(d, "disk:volume/%s/%s", v->subject, v->name);
    }
}

/* An import writes a new image, which btrfs overwrites in place. */
static void check_reservation(struct doctor *d, const Fly__V1__HostVolume *v)
{
    char fix[DOCTOR_TEXT_SIZE];

    if (v->outgrown_bytes <= v->size_bytes / 100 * OUTGROWN_PERCENT_MAX) {
        return;
    }
    (void)snprintf(
        fix, sizeof fix,
        "stop its app, and run flyrpc volume export %s %s.image --image --subject %s && "
        "flyrpc volume import %s %s.image --image --subject %s; then delete that file, and the "
        "old data with flyrpc trash empty ID",
        v->name, v->name, v->subject, v->name, v->name, v->subject);
    doctor_put(d, FINDING_VOLUME_OUTGROWN, v->name,
               doctor_text(d,
                           "volume %s of %s has outgrown its size of %llu MB: it takes %llu MB on "
                           "%s, where btrfs keeps its overwritten data",
                           v->name, v->subject, (unsigned long long)v->size_bytes / MB,
                           (unsigned long long)(v->size_bytes + v->outgrown_bytes) / MB,
                           v->machine),
               fix);
    doctor_alert(d, "disk:volume/%s/%s/outgrown", v->subject, v->name);
}

void doctor_check_volumes(struct doctor *d, const Fly__V1__MembersReply *all)
{
    const Fly__V1__VolumesRequest request = FLY__V1__VOLUMES_REQUEST__INIT;
    struct rpc_reply reply = {0};
    const Fly__V1__VolumesReply *found =
        command_try(d->command, &rpc_edge_volumes, &request.base, &reply, NULL) == FLY_OK
            ? (const Fly__V1__VolumesReply *)reply.message
            : NULL;
    bool has_silent_peer = false;

    for (size_t i = 0; found != NULL && i < found->n_volumes; i++) {
        check_volume(d, found->volumes[i]);
        check_reservation(d, found->volumes[i]);
    }
    doctor_check_leftovers(d, found);
    doctor_check_twin_volumes(d, found);
    /* The edge does not ask a host that was shut down, and does not call it unreachable. */
    for (size_t i = 0; i < count_nodes(all); i++) {
        has_silent_peer = has_silent_peer || silent_peer(all, i) != NULL;
    }
    if (found == NULL || found->n_unreachable > 0 || has_silent_peer) {
        doctor_unknown(d, "disk:volume/");
    }
    if (has_silent_peer) {
        doctor_unknown(d, "disk:trash/");
    }
    rpc_reply_fini(&reply);
}
