/* volume_changes - snapshots of volumes, and what a host tells of its volumes. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fly/v1/edge.pb-c.h"
#include "node/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/text.h"

enum { FAILED_SIZE = 120, PATH_SIZE = PATH_MAX + 192, BLOCK_SIZE = 512 };

/* One that is under way. */
struct change {
    struct fly_list link;
    struct agent *agent;
    struct child_run child;
    char owner[FLY_SUBJECT_SIZE];
    char name[FLY_NAME_SIZE];
};

struct volume {
    Fly__V1__HostVolume pb;
    char owner[FLY_SUBJECT_SIZE];
    char name[FLY_NAME_SIZE];
    struct volume_holder holder;
    char failed[FAILED_SIZE];
    Fly__V1__VolumeSnapshot snapshots[VOLUMES_SNAPSHOTS_MAX];
    Fly__V1__VolumeSnapshot *pointers[VOLUMES_SNAPSHOTS_MAX];
};

struct told {
    struct volume list[VOLUMES_MAX];
    size_t count;
};

/* --- what is there --- */

static struct change *find_change(struct agent *a, const char *owner, const char *name)
{
    for (struct fly_list *at = a->volumes.changes.next; at != &a->volumes.changes; at = at->next) {
        struct change *c = FLY_CONTAINER(at, struct change, link);
        if (strcmp(c->owner, owner) == 0 && strcmp(c->name, name) == 0) {
            return c;
        }
    }
    return NULL;
}

/* By a process of an agent that was killed, perhaps. */
static bool is_locked(int folder)
{
    int fd = openat(folder, "lock", O_RDONLY | O_CLOEXEC);
    bool locked = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0;

    if (fd >= 0) {
        (void)close(fd);
    }
    return locked;
}

static void read_failed(struct volume *v, int folder)
{
    const struct folder dir = {.dir = "volume", .fd = folder, .lock_fd = -1};
    char text[1024];
    struct fly_error error;
    ssize_t size = -1;

    if (folder_read(&dir, "words", text, sizeof text, &size, &error) == FLY_OK && size > 0) {
        text[size] = '\0';
        text[strcspn(text, "\n")] = '\0';
        const char *words = strstr(text, ": ");
        fly_text_copy(words != NULL ? words + 2 : text, v->failed, sizeof v->failed, FLY_TEXT_LINE);
    }
}

static void add_snapshot(struct volume *v, uint32_t number, const struct stat *info)
{
    size_t at = v->pb.n_snapshots++;

    for (; at > 0 && v->snapshots[at - 1].number > number; at--) {
        v->snapshots[at] = v->snapshots[at - 1];
    }
    fly__v1__volume_snapshot__init(&v->snapshots[at]);
    v->snapshots[at].number = number;
    v->snapshots[at].time_ms = (int64_t)info->st_mtim.tv_sec * 1000;
    v->snapshots[at].bytes = (uint64_t)info->st_blocks * BLOCK_SIZE;
}

static void read_files(struct volume *v, DIR *list)
{
    const struct dirent *entry = NULL;
    struct stat info;
    uint64_t all = 0;
    uint64_t done = 0;
    uint32_t number = 0;

    while ((entry = readdir(list)) != NULL) {
        if (fstatat(dirfd(list), entry->d_name, &info, AT_SYMLINK_NOFOLLOW) != 0) {
            continue;
        }
        if (strcmp(entry->d_name, "disk") == 0) {
            v->pb.size_bytes = (uint64_t)info.st_size;
            all = (uint64_t)info.st_blocks;
        } else if (strcmp(entry->d_name, "new") == 0) {
            done = (uint64_t)info.st_blocks;
        } else if (sscanf(entry->d_name, "snapshot-%u", &number) == 1 &&
                   v->pb.n_snapshots < VOLUMES_SNAPSHOTS_MAX) {
            add_snapshot(v, number, &info);
        }
    }
    v->pb.percent = all == 0 ? 0 : done < all ? (uint32_t)(done * 100 / all) : 99;
}

/* False: it is not there. */
static bool read_volume(struct agent *a, const char *owner, const char *name, struct volume *v)
{
    char path[FLY_SUBJECT_SIZE + FLY_NAME_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", owner, name);
    DIR *list = store_list(a->volumes.dir.fd, path);
    if (list == NULL) {
        return false;
    }
    *v = (struct volume){.pb = FLY__V1__HOST_VOLUME__INIT};
    (void)fly_copy_string(v->owner, sizeof v->owner, owner);
    (void)fly_copy_string(v->name, sizeof v->name, name);
    read_files(v, list);
    v->pb.busy = find_change(a, owner, name) != NULL || is_locked(dirfd(list));
    if (v->pb.busy == 0) {
        read_failed(v, dirfd(list));
    }
    (void)closedir(list);
    if (!volumes_holder(a, owner, name, &v->holder)) {
        v->holder = (struct volume_holder){.vm = 0};
    }
    return true;
}

static void add(struct agent *a, struct told *told, const char *owner, const char *name)
{
    if (told->count < VOLUMES_MAX && fly_name_ok(owner) && fly_name_ok(name)) {
        told->count += read_volume(a, owner, name, &told->list[told->count]);
    }
}

static void add_all(struct agent *a, struct told *told, const char *owner)
{
    DIR *list = store_list(a->volumes.dir.fd, owner);
    const struct dirent *entry = NULL;

    while (list != NULL && (entry = readdir(list)) != NULL) {
        add(a, told, owner, entry->d_name);
    }
    if (list != NULL) {
        (void)closedir(list);
    }
}

static void find(struct agent *a, const Fly__V1__ChangeVolumeRequest *q, struct told *told)
{
    const struct dirent *entry = NULL;

    if (q->machine[0] != '\0' && a->config.machine != NULL &&
        strcmp(q->machine, a->config.machine) != 0) {
        return;
    }
    if (q->subject[0] != '\0' && q->name[0] != '\0') {
        add(a, told, q->subject, q->name);
        return;
    }
    DIR *list = q->subject[0] == '\0' ? store_list(a->volumes.dir.fd, ".") : NULL;
    while (list != NULL && (entry = readdir(list)) != NULL) {
        if (fly_name_ok(entry->d_name)) {
            add_all(a, told, entry->d_name);
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    } else {
        add_all(a, told, q->subject);
    }
}

/* --- changes --- */

static void on_changed(struct child_run *child, int status)
{
    struct change *c = FLY_CONTAINER(child, struct change, child);

    if (status != 0) {
        volumes_begin(c->agent); /* it may have been killed */
    }
    fly_list_drop(&c->link);
    c->agent->volumes.change_count--;
    free(c);
}

static struct local *find_local(const struct agent *a, uint64_t vm)
{
    for (struct fly_list *at = a->locals.next; at != &a->locals; at = at->next) {
        struct local *l = FLY_CONTAINER(at, struct local, link);
        if (l->id == vm && l->found.held) {
            return l;
        }
    }
    return NULL;
}

static uint32_t last_of(const struct volume *v)
{
    return v->pb.n_snapshots > 0 ? v->snapshots[v->pb.n_snapshots - 1].number : 0;
}

static bool has_snapshot(const struct volume *v, uint32_t number)
{
    for (size_t i = 0; i < v->pb.n_snapshots; i++) {
        if (v->snapshots[i].number == number) {
            return true;
        }
    }
    return false;
}

static bool refuse(struct volume *v, const char *format, const char *detail)
{
    (void)snprintf(v->failed, sizeof v->failed, format, detail);
    return false;
}

static bool may_copy(struct agent *a, struct volume *v)
{
    struct fly_error error;

    return folders_check_disk(a, v->pb.size_bytes, "a copy", &error) == FLY_OK ||
           refuse(v, "%s", error.text);
}

/* A stopped VM's keeper has its volumes mounted: it ends, and the VM's next start begins another.
 */
static bool release(struct agent *a, struct volume *v)
{
    static const char end[] = "{\"do\":\"end\"}\n";
    const struct local *l = find_local(a, v->holder.vm);

    if (l == NULL) {
        return true;
    }
    if (l->found.state != VM_STOPPED && l->found.state != VM_FAILED) {
        return refuse(v, "in use by running VM %s: stop the VM first", v->holder.name);
    }
    int fd = local_dial(a, l->id);
    bool sent = fd >= 0 && send(fd, end, sizeof end - 1, MSG_NOSIGNAL) > 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    return sent ||
           refuse(v, "attached to VM %s, which is not responding: try again", v->holder.name);
}

/* False: v->failed says why not. `number`: of the snapshot, 0: the volume's. */
static bool may_change(struct agent *a, struct volume *v, Fly__V1__VolumeChange change,
                       uint32_t *number)
{
    char text[16];

    if (v->pb.busy || a->volumes.change_count == VOLUMES_CHANGES_MAX) {
        return refuse(v, "%s", "another volume operation is in progress: try again in a moment");
    }
    if (change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_SNAPSHOT) {
        *number = last_of(v) + 1;
        if (v->pb.size_bytes == 0) {
            return refuse(v, "%s", "not created yet: its first VM has not started");
        }
        return v->pb.n_snapshots < VOLUMES_SNAPSHOTS_MAX
                   ? may_copy(a, v)
                   : refuse(v, "%s", "the limit of 8 snapshots is reached: remove one");
    }
    bool restores = change == FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_RESTORE;
    *number = restores && *number == 0 ? last_of(v) : *number;
    if ((*number != 0 || restores) && !has_snapshot(v, *number)) {
        (void)snprintf(text, sizeof text, "%u", *number);
        return *number != 0 ? refuse(v, "no snapshot %s exists", text)
                            : refuse(v, "%s", "no snapshot exists");
    }
    if (restores) {
        return may_copy(a, v) && release(a, v);
    }
    return *number != 0 || v->holder.vm == 0 ||
           refuse(v, "attached to VM %s: destroy the VM first", v->holder.name);
}

static void begin(struct agent *a, struct volume *v, Fly__V1__VolumeChange change, uint32_t number)
{
    static const char *const verbs[] = {"", "snapshot", "restore", "remove"};
    char folder[PATH_SIZE];
    char words[PATH_SIZE + 8];
    char text[16] = "";
    const char *const argv[] = {"sh", "-c", volumes_script(), "volume", verbs[change], folder,
                                text, NULL};
    struct change *c = calloc(1, sizeof *c);

    FLY_CHECK(c != NULL);
    c->agent = a;
    c->child = (struct child_run){.loop = &a->loop, .watch.fd = -1, .ended = on_changed};
    memcpy(c->owner, v->owner, sizeof c->owner);
    memcpy(c->name, v->name, sizeof c->name);
    (void)snprintf(folder, sizeof folder, "%s/volumes/%s/%s", a->dir, v->owner, v->name);
    (void)snprintf(words, sizeof words, "%s/words", folder);
    if (number != 0) {
        (void)snprintf(text, sizeof text, "%u", number);
    }
    if (!child_run(&c->child, argv, words)) {
        (void)refuse(v, "the host cannot start the operation: %s", strerror(errno));
        free(c);
        return;
    }
    fly_list_append(&a->volumes.changes, &c->link);
    a->volumes.change_count++;
    v->pb.busy = 1;
    v->pb.percent = 0;
    v->failed[0] = '\0';
}

/* --- answers --- */

static void tell(struct agent *a, struct told *told, uint64_t ticket)
{
    Fly__V1__VolumesReply reply = FLY__V1__VOLUMES_REPLY__INIT;
    Fly__V1__HostVolume *pointers[VOLUMES_MAX];
    struct agent_told answer = {.error.status = FLY_OK};

    for (size_t i = 0; i < told->count; i++) {
        struct volume *v = &told->list[i];
        for (size_t k = 0; k < v->pb.n_snapshots; k++) {
            v->pointers[k] = &v->snapshots[k];
        }
        v->pb.snapshots = v->pointers;
        v->pb.name = v->name;
        v->pb.subject = v->owner;
        v->pb.vm = v->holder.id;
        v->pb.vm_name = v->holder.name;
        v->pb.failed = v->failed;
        pointers[i] = &v->pb;
    }
    reply.volumes = pointers;
    reply.n_volumes = told->count;
    uint8_t *packed = malloc(fly__v1__volumes_reply__get_packed_size(&reply) + 1);
    FLY_CHECK(packed != NULL);
    answer.bytes = (struct fly_bytes){packed, fly__v1__volumes_reply__pack(&reply, packed)};
    a->hooks.told(a->hooks.user, ticket, &answer);
    free(packed);
}

void volumes_answer(struct agent *a, struct fly_bytes question, uint64_t ticket)
{
    Fly__V1__ChangeVolumeRequest *q =
        fly__v1__change_volume_request__unpack(NULL, question.size, question.data);
    struct told *told = calloc(1, sizeof *told);

    FLY_CHECK(told != NULL);
    if (q != NULL) {
        find(a, q, told);
    }
    if (q != NULL && told->count == 1 && q->name[0] != '\0' &&
        q->change > FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_NONE &&
        q->change <= FLY__V1__VOLUME_CHANGE__VOLUME_CHANGE_REMOVE) {
        uint32_t number = q->snapshot;
        if (may_change(a, &told->list[0], q->change, &number)) {
            begin(a, &told->list[0], q->change, number);
        }
    }
    tell(a, told, ticket);
    free(told);
    if (q != NULL) {
        fly__v1__change_volume_request__free_unpacked(q, NULL);
    }
}

/* --- their life --- */

static void on_cleaned(struct child_run *child, int status)
{
    (void)child;
    (void)status;
}

void volumes_init(struct agent *a)
{
    a->volumes.dir = (struct folder){.fd = -1, .lock_fd = -1};
    a->volumes.cleans = (struct child_run){.loop = &a->loop, .watch.fd = -1, .ended = on_cleaned};
    fly_list_init(&a->volumes.changes);
}

void volumes_begin(struct agent *a)
{
    char all[PATH_SIZE];
    const char *const argv[] = {"sh", "-c", volumes_script(), "volume", "clean", all, NULL};

    (void)snprintf(all, sizeof all, "%s/volumes", a->dir);
    if (a->volumes.cleans.watch.fd < 0) {
        (void)child_run(&a->volumes.cleans, argv, "/dev/null");
    }
}

void volumes_close(struct agent *a)
{
    for (struct fly_list *at = a->volumes.changes.next, *next; at != &a->volumes.changes;
         at = next) {
        next = at->next;
        struct change *c = FLY_CONTAINER(at, struct change, link);
        loop_close(&a->loop, &c->child.watch);
        free(c);
    }
    loop_close(&a->loop, &a->volumes.cleans.watch);
    folder_close(&a->volumes.dir);
}
