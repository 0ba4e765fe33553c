/*
 * layers - what the images of VMs are made of, below `images` in the state folder. HEX is a layer's
 * digest, and whoever knows it may use the layer.
 *
 *   blobs/HEX     its archive, as far as it has come; it goes on there after a restart too
 *   layers/HEX/   what flylayer made of it: so the archive is whole, and the right one
 *   layers/HEX.folders   what it said of its folders
 *   new-HEX/      being unpacked
 *   gone-N/       being removed
 *
 * The times of an archive say who needed it last: it was written or asked for when its file was
 * modified, and a description named it when that was accessed (images.c).
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/agent/agent_parts.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/id.h"
#include "proto/base/sibling.h"
#include "proto/model/archive.h"
#include "proto/model/workload.h"

enum {
    UNPACKED_AT_ONCE = 2,
    ASKED_MAX = 16,      /* who waits for a layer to be unpacked, and … */
    ASKED_MS = 20000,    /* … how long, before they are told to ask again */
    WRITE_OUT = 8 << 20, /* bytes after which the disk begins to take them */
    EXIT_ARCHIVE = 65,   /* flylayer's word for a layer that is no good */
    HEX_SIZE = 2 * FLY_WORKLOAD_SIZE + 1,
    NEW_SIZE = 4 + HEX_SIZE,
};

/* A layer that is being unpacked. */
struct coming {
    struct fly_list link;
    struct agent *agent;
    char name[NEW_SIZE]; /* new-HEX */
    uint64_t size;       /* of its archive */
    struct child_run child;
    struct loop_timer patience;
    uint64_t asked[ASKED_MAX]; /* tickets */
    uint32_t asked_count;
};

static const char *hex_of(const struct coming *c)
{
    return c->name + 4;
}

static void tell(struct agent *a, uint64_t ticket, uint64_t have, bool comes,
                 const struct fly_error *error)
{
    struct agent_told told = {.have = have, .comes = comes, .error = *error};

    a->hooks.told(a->hooks.user, ticket, &told);
}

static bool is_whole(const struct agent *a, const char *hex)
{
    return folder_has(&a->layers.unpacked, hex);
}

static const struct fly_error fine = {.status = FLY_OK};

/* --- what is removed --- */

/* One at a time, and not by this thread: they have many files. */
static void remove_gone(struct agent *a)
{
    char path[PATH_MAX + 32];
    const char *const argv[] = {"sh", "-c", "exec rm -rf -- \"$0\"/gone-*", path, NULL};

    if (a->layers.removes.watch.fd < 0 && a->layers.gone) {
        a->layers.gone = false;
        (void)snprintf(path, sizeof path, "%s/images", a->dir);
        (void)child_run(&a->layers.removes, argv, "/dev/null");
    }
}

static void on_removed(struct child_run *child, int status)
{
    struct agent *a = FLY_CONTAINER(child, struct agent, layers.removes);

    (void)status;
    if (a->layers.gone) {
        remove_gone(a);
    } else {
        loop_set(&a->loop, &a->sweep, 0); /* the disk may need more */
    }
}

static void discard(struct agent *a, const struct folder *from, const char *name)
{
    char gone[32];

    do {
        (void)snprintf(gone, sizeof gone, "gone-%llu", (unsigned long long)a->layers.next++);
    } while (renameat(from->fd, name, a->layers.dir.fd, gone) != 0 &&
             (errno == ENOTEMPTY || errno == EEXIST));
    a->layers.gone = true;
    remove_gone(a);
}

/* What was unpacked below `from`, and what flylayer said of it. */
static void discard_layer(struct agent *a, const struct folder *from, const char *name,
                          const char *hex)
{
    char folders[HEX_SIZE + sizeof LAYER_FOLDERS];

    (void)snprintf(folders, sizeof folders, "%s" LAYER_FOLDERS, hex);
    (void)unlinkat(a->layers.unpacked.fd, folders, 0);
    discard(a, from, name);
}

/* --- unpacking --- */

static void answer_all(struct coming *c, uint64_t have, bool comes, const struct fly_error *error)
{
    uint32_t count = c->asked_count;

    c->asked_count = 0;
    loop_unset(&c->patience);
    for (uint32_t i = 0; i < count; i++) {
        tell(c->agent, c->asked[i], have, comes, error);
    }
}

static void on_patience(struct loop_timer *timer)
{
    struct coming *c = FLY_CONTAINER(timer, struct coming, patience);

    answer_all(c, c->size, true, &fine);
}

static void wait_with(struct coming *c, uint64_t ticket)
{
    if (c->asked_count == ASKED_MAX) {
        tell(c->agent, ticket, c->size, true, &fine);
        return;
    }
    if (c->asked_count == 0) {
        loop_set(&c->agent->loop, &c->patience, ASKED_MS);
    }
    c->asked[c->asked_count++] = ticket;
}

static void close_coming(struct coming *c)
{
    loop_close(&c->agent->loop, &c->child.watch);
    loop_unset(&c->patience);
    fly_list_drop(&c->link);
    c->agent->layers.coming_count--;
    free(c);
}

/* What flylayer said, without its name; its file goes. */
static void read_words(struct agent *a, const char *name, char *out, size_t max)
{
    char file[NEW_SIZE + 4];
    char text[1024];
    struct fly_error error;
    ssize_t size = -1;

    (void)snprintf(file, sizeof file, "%s.err", name);
    if (folder_read(&a->layers.dir, file, text, sizeof text, &size, &error) != FLY_OK ||
        size <= 0) {
        size = 0;
    }
    text[size] = '\0';
    text[strcspn(text, "\n")] = '\0';
    const char *words = strstr(text, ": ");
    (void)fly_copy_string(
        out, max, words != NULL ? words + 2 : "flylayer was killed while unpacking the layer");
    (void)unlinkat(a->layers.dir.fd, file, 0);
}

static void on_unpacked(struct child_run *child, int status)
{
    struct coming *c = FLY_CONTAINER(child, struct coming, child);
    struct layers *l = &c->agent->layers;
    struct fly_error error = {.status = FLY_OK};
    char words[sizeof error.text];
    bool bad = WIFEXITED(status) && WEXITSTATUS(status) == EXIT_ARCHIVE;

    read_words(c->agent, c->name, words, sizeof words);
    if (status != 0) {
        (void)fly_error_set(&error, bad ? FLY_INVALID_ARGUMENT : FLY_RESOURCE_EXHAUSTED, "%s",
                            words);
    } else if (renameat(l->dir.fd, c->name, l->unpacked.fd, hex_of(c)) != 0 ||
               fsync(l->unpacked.fd) != 0) {
        (void)fly_error_set(&error, FLY_RESOURCE_EXHAUSTED, "%s: %s", l->unpacked.dir,
                            strerror(errno));
    }
    if (error.status != FLY_OK) {
        discard_layer(c->agent, &l->dir, c->name, hex_of(c));
    }
    if (WIFEXITED(status) && status != 0) { /* on a full disk it would be in the way */
        (void)unlinkat(l->blobs.fd, hex_of(c), 0);
    }
    answer_all(c, error.status == FLY_OK ? c->size : 0, false, &error);
    close_coming(c);
}

/* An earlier try may have left its folder. */
static const char unpack[] = "rm -rf -- \"$1\" && mkdir -m 700 -- \"$1\" && cd -- \"$1\" && "
                             "exec \"$0\" \"$2\" \"$5\" <\"$3\" >\"$4\"";

static void begin(struct agent *a, const char *hex, uint64_t size, uint64_t ticket)
{
    char program[PATH_MAX];
    char root[PATH_MAX + NEW_SIZE + 16];
    char blob[PATH_MAX + NEW_SIZE + 16];
    char words[sizeof root + 4];
    char folders[sizeof root + sizeof LAYER_FOLDERS];
    char pid[16];
    const char *const argv[] = {"sh", "-c", unpack, program, root, hex, blob, folders, pid, NULL};
    struct fly_error error;

    if (!fly_find_sibling("flylayer", program)) {
        (void)fly_error_set(&error, FLY_UNIMPLEMENTED,
                            "flylayer is missing on the host: install it beside flynode");
        tell(a, ticket, 0, false, &error);
        return;
    }
    struct coming *c = calloc(1, sizeof *c);
    FLY_CHECK(c != NULL);
    c->agent = a;
    c->size = size;
    c->child = (struct child_run){.loop = &a->loop, .watch.fd = -1, .ended = on_unpacked};
    c->patience.due = on_patience;
    (void)snprintf(pid, sizeof pid, "%d", getpid());
    (void)snprintf(c->name, sizeof c->name, "new-%s", hex);
    (void)snprintf(root, sizeof root, "%s/images/%s", a->dir, c->name);
    (void)snprintf(words, sizeof words, "%s.err", root);
    (void)snprintf(blob, sizeof blob, "%s/images/blobs/%s", a->dir, hex);
    (void)snprintf(folders, sizeof folders, "%s/images/layers/%s" LAYER_FOLDERS, a->dir, hex);
    fly_list_append(&a->layers.coming, &c->link);
    a->layers.coming_count++;
    wait_with(c, ticket);
    if (!child_run(&c->child, argv, words)) {
        (void)fly_error_set(&error, FLY_RESOURCE_EXHAUSTED, "cannot run %s: %s", program,
                            strerror(errno));
        answer_all(c, 0, false, &error);
        close_coming(c);
    }
}

/* What stands behind the digits does not count. */
static struct coming *find(struct agent *a, const char *hex)
{
    for (struct fly_list *at = a->layers.coming.next; at != &a->layers.coming; at = at->next) {
        struct coming *c = FLY_CONTAINER(at, struct coming, link);
        if (strncmp(hex_of(c), hex, HEX_SIZE - 1) == 0) {
            return c;
        }
    }
    return NULL;
}

bool layers_remove(struct agent *a, const char *hex)
{
    if (find(a, hex) != NULL) {
        return false;
    }
    discard_layer(a, &a->layers.unpacked, hex, hex);
    return unlinkat(a->layers.blobs.fd, hex, 0) == 0;
}

void layers_sweep(struct agent *a)
{
    DIR *list = store_list(a->layers.dir.fd, ".");
    const struct dirent *entry = NULL;

    while (list != NULL && (entry = readdir(list)) != NULL) {
        bool left = strncmp(entry->d_name, "new-", 4) == 0 && find(a, entry->d_name + 4) == NULL;
        if (left && unlinkat(a->layers.dir.fd, entry->d_name, 0) != 0) {
            discard(a, &a->layers.dir, entry->d_name);
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    }
    remove_gone(a);
}

/* --- archives --- */

/* A launch needs it now. */
static void refresh(const struct agent *a, const char *hex)
{
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_nsec = UTIME_NOW}};

    (void)utimensat(a->layers.blobs.fd, hex, times, 0);
}

/* Behind the `have` bytes that are there; all of it or nothing. */
static enum fly_status append(int fd, uint64_t have, struct fly_bytes bytes,
                              struct fly_error *error)
{
    if (!fly_write_all_at(fd, bytes.data, bytes.size, (off_t)have)) {
        int kept = errno;
        (void)!ftruncate(fd, (off_t)have);
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                             "cannot write the image to the host's disk: %s", strerror(kept));
    }
    if (have / WRITE_OUT != (have + bytes.size) / WRITE_OUT) {
        (void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    }
    return FLY_OK;
}

/* How much is there then. A part that does not follow it is only answered. */
static enum fly_status take(struct agent *a, const char *hex, const struct agent_upload *part,
                            uint64_t *have, struct fly_error *error)
{
    bool writes = part->bytes.size > 0;
    int fd = openat(a->layers.blobs.fd, hex,
                    (writes ? O_RDWR | O_CREAT : O_RDONLY) | O_CLOEXEC | O_NOFOLLOW, 0600);
    struct stat info;

    *have = 0;
    if (fd < 0) {
        return errno == ENOENT ? FLY_OK
                               : fly_error_set(error, FLY_UNAVAILABLE, "%s: %s",
                                               a->layers.blobs.dir, strerror(errno));
    }
    enum fly_status status = FLY_OK;
    if (fstat(fd, &info) == 0) {
        *have = (uint64_t)info.st_size;
    }
    if (writes && part->offset == *have && part->size >= *have &&
        part->bytes.size <= part->size - *have) {
        /* what is unpacked beside it is no smaller */
        status = folders_check_disk(a, 2 * part->size - *have, "the image", error);
        status = status == FLY_OK ? append(fd, *have, part->bytes, error) : status;
        *have += status == FLY_OK ? part->bytes.size : 0;
    }
    (void)close(fd);
    if (status != FLY_OK) {
        (void)unlinkat(a->layers.blobs.fd, hex, 0);
        *have = 0;
        loop_set(&a->loop, &a->sweep, 0); /* something else may go too */
    }
    return status;
}

/* One that is longer than was told is no good, and flylayer says so. */
static void put(struct agent *a, const char *hex, const struct agent_upload *part, uint64_t ticket)
{
    struct coming *c = find(a, hex);
    struct fly_error error = {.status = FLY_OK};
    uint64_t have = 0;

    if (is_whole(a, hex)) {
        refresh(a, hex);
        tell(a, ticket, part->size, false, &fine);
    } else if (c != NULL) {
        wait_with(c, ticket);
    } else if (take(a, hex, part, &have, &error) != FLY_OK || have < part->size) {
        tell(a, ticket, have, false, &error);
    } else if (a->layers.coming_count == UNPACKED_AT_ONCE) {
        tell(a, ticket, have, true, &fine);
    } else {
        begin(a, hex, part->size, ticket);
    }
}

static void get(struct agent *a, const char *hex, uint64_t offset, uint64_t ticket)
{
    static uint8_t bytes[ARCHIVE_PIECE_MAX]; /* this thread's */
    struct agent_told told = {.error.status = FLY_OK};
    struct stat info;
    int fd =
        is_whole(a, hex) ? openat(a->layers.blobs.fd, hex, O_RDONLY | O_CLOEXEC | O_NOFOLLOW) : -1;
    ssize_t size = fd >= 0 && fstat(fd, &info) == 0 && offset <= (uint64_t)info.st_size
                       ? pread(fd, bytes, sizeof bytes, (off_t)offset)
                       : -1;

    if (size >= 0) {
        told.have = (uint64_t)info.st_size;
        told.bytes = (struct fly_bytes){bytes, (size_t)size};
    } else {
        (void)fly_error_set(&told.error, FLY_NOT_FOUND, "this host does not have the layer");
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    a->hooks.told(a->hooks.user, ticket, &told);
}

void layers_answer(struct agent *a, enum agent_question question, const struct agent_upload *about,
                   uint64_t ticket)
{
    char hex[HEX_SIZE];

    fly_hex_encode(about->digest.bytes, sizeof about->digest, hex);
    if (question == AGENT_LAYER_PUT) {
        put(a, hex, about, ticket);
    } else {
        get(a, hex, about->offset, ticket);
    }
}

enum fly_status layers_check(struct agent *a, struct fly_bytes description, struct fly_error *error)
{
    uint8_t memory[WORKLOAD_ARENA_SIZE] __attribute__((aligned(16)));
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const Fly__V1__Workload *w = NULL;
    char hex[HEX_SIZE];
    enum fly_status status = workload_check(description, &arena, &w, NULL, error);

    for (size_t i = 0; status == FLY_OK && w->image != NULL && i < w->image->n_layers; i++) {
        fly_hex_encode(w->image->layers[i]->digest.data, FLY_WORKLOAD_SIZE, hex);
        if (!is_whole(a, hex)) {
            return fly_error_set(error, FLY_NOT_FOUND, "layer %zu of the image is not on this host",
                                 i + 1);
        }
        refresh(a, hex);
    }
    return status;
}

/* --- its life --- */

void layers_init(struct agent *a)
{
    struct layers *l = &a->layers;

    l->dir = l->blobs = l->unpacked = (struct folder){.fd = -1, .lock_fd = -1};
    l->removes = (struct child_run){.loop = &a->loop, .watch.fd = -1, .ended = on_removed};
    l->gone = true; /* of an agent that was killed */
    fly_list_init(&l->coming);
}

enum fly_status layers_open(struct agent *a, const struct folder *state, struct fly_error *error)
{
    struct layers *l = &a->layers;
    enum fly_status status = store_open(&l->dir, state, "images", error);

    status = status == FLY_OK ? store_open(&l->blobs, &l->dir, "blobs", error) : status;
    return status == FLY_OK ? store_open(&l->unpacked, &l->dir, "layers", error) : status;
}

void layers_close(struct agent *a)
{
    struct layers *l = &a->layers;

    for (struct fly_list *at = l->coming.next, *next; at != &l->coming; at = next) {
        next = at->next;
        close_coming(FLY_CONTAINER(at, struct coming, link));
    }
    loop_close(&a->loop, &l->removes.watch);
    folder_close(&l->unpacked);
    folder_close(&l->blobs);
    folder_close(&l->dir);
}
