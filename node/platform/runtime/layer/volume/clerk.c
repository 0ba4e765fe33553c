#include "node/platform/runtime/layer/volume/clerk.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"

#define ARCHIVE "archive"
#define REPORT "merge"

enum { CLERK_FD = 3 };

/* The first byte of a packet. The clerk answers all but DATA with an entry's id, or "". */
enum tag { TAG_BEGIN, TAG_DATA, TAG_BASE, TAG_COMMIT, TAG_REPORT, TAG_FIRST_REPORT };

struct beginning {
    uint64_t bytes;
    size_t index;
    char detail[TRASH_DETAIL_SIZE];
    size_t contents_size;
    uint8_t contents[TRASH_CONTENTS_BYTES];
};

static int connection = -1;

/* --- the clerk's process, in the volume's directory --- */

struct desk {
    struct trash_entry entry; /* without an id: there is none */
    const char *volumes;      /* the directory that has the trash */
    /* Of a replica, or NULL. The user learns of a failure only through the entry's marker. */
    const struct trash_entry *choices;
    int trash;
    int archive;
};

static void abandon(struct desk *d)
{
    if (d->archive >= 0) {
        (void)close(d->archive);
        d->archive = -1;
    }
    if (d->entry.id[0] != '\0') {
        char path[TRASH_PATH_SIZE];
        (void)unlinkat(d->trash, trash_path(d->entry.id, ARCHIVE, path), 0);
        (d->choices != NULL ? trash_evict_entry : trash_discard)(d->trash, d->entry.id);
        trash_delete_gone(d->trash);
        d->entry.id[0] = '\0';
    }
}

static bool store_contents(const struct desk *d, const struct beginning *asked)
{
    return asked->contents_size == 0 || (asked->contents_size <= sizeof asked->contents &&
                                         trash_write(d->trash, d->entry.id, TRASH_CONTENTS,
                                                     asked->contents, asked->contents_size));
}

static void begin(struct desk *d, const uint8_t *packet)
{
    char path[TRASH_PATH_SIZE];
    struct trash_entry earlier;
    struct beginning asked;

    memcpy(&asked, packet, sizeof asked);
    if (d->choices != NULL) {
        d->entry = d->choices[asked.index % CLERK_ENTRIES];
    }
    d->entry.bytes = asked.bytes;
    d->entry.deleted_ms = fly_clock_wall_ms();
    memcpy(d->entry.detail, asked.detail, sizeof asked.detail - 1);
    (void)snprintf(path, sizeof path, "%s/" TRASH_DIRECTORY, d->volumes);
    (void)mkdir(path, 0700);
    d->trash = d->trash >= 0 ? d->trash : trash_open(AT_FDCWD, path);
    if (d->entry.id[0] != '\0' && trash_read(d->trash, d->entry.id, &earlier)) {
        /* The run that saved it was interrupted afterwards. A held entry may have more files. */
        if (earlier.state == TRASH_KEPT && !d->entry.held) {
            d->entry.id[0] = '\0';
            return;
        }
        trash_discard(d->trash, d->entry.id);
        trash_delete_gone(d->trash);
    }
    const bool fits = trash_is_expendable(&d->entry)
                          ? tool_make_room_for_expendable(d->trash, asked.bytes)
                          : tool_make_room(d->trash, asked.bytes);
    d->entry.held = d->entry.held && fits;
    if ((fits || d->choices != NULL) && trash_begin(d->trash, &d->entry) &&
        store_contents(d, &asked) && fits) {
        d->archive = openat(d->trash, trash_path(d->entry.id, ARCHIVE, path),
                            O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    }
    if (d->archive < 0) {
        abandon(d);
    }
}

static void append_base(struct desk *d, const uint8_t *bytes, size_t size)
{
    char path[TRASH_PATH_SIZE];
    const int fd = d->archive >= 0
                       ? openat(d->trash, trash_path(d->entry.id, CLERK_BASE, path),
                                O_WRONLY | O_CREAT | O_APPEND | O_DSYNC | O_CLOEXEC, 0600)
                       : -1;

    if (fd < 0 || !fly_write_all(fd, bytes, size)) {
        abandon(d);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static void commit(struct desk *d)
{
    if (d->archive < 0 || fsync(d->archive) != 0 || !trash_commit(d->trash, d->entry.id, ARCHIVE)) {
        abandon(d);
        return;
    }
    (void)close(d->archive);
    d->archive = -1;
}

static void store_report(const uint8_t *bytes, size_t size)
{
    const struct fly_replacement how = {
        .temporary = REPORT ".new", .mode = 0600, .durability = FILE_SYNC_NONE};

    (void)fly_file_replace(AT_FDCWD, REPORT, bytes, size, &how);
}

static _Noreturn void serve(struct desk *d)
{
    static uint8_t packet[1 + CLERK_PACKET_BYTES];
    ssize_t size = 0;

    while ((size = recv(CLERK_FD, packet, sizeof packet, 0) - 1) >= 0) {
        if (packet[0] == TAG_DATA) {
            if (d->archive >= 0 && !fly_write_all(d->archive, packet + 1, (size_t)size)) {
                abandon(d);
            }
            continue;
        }
        if (packet[0] == TAG_BEGIN) {
            begin(d, packet + 1);
        } else if (packet[0] == TAG_BASE) {
            append_base(d, packet + 1, (size_t)size);
        } else if (packet[0] == TAG_COMMIT) {
            commit(d);
        } else if (packet[0] == TAG_REPORT || access(REPORT, F_OK) != 0) {
            store_report(packet + 1, (size_t)size);
        }
        (void)send(CLERK_FD, d->entry.id, sizeof d->entry.id, MSG_NOSIGNAL);
    }
    if (d->archive >= 0) { /* the merge was killed, and has removed nothing */
        abandon(d);
    }
    _exit(EXIT_SUCCESS);
}

/* --- the merge's process --- */

static void start(struct desk *desk, const char *directory)
{
    int ends[2] = {-1, -1};

    tool_check(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0,
               "cannot reach the trash");
    const pid_t child = fork();
    tool_check(child >= 0, "cannot reach the trash");
    if (child == 0) { /* it must not keep the volume mounted or locked */
        tool_check(chdir(directory) == 0 && dup2(ends[1], CLERK_FD) == CLERK_FD,
                   "cannot open the volume's directory");
        closefrom(CLERK_FD + 1);
        serve(desk);
    }
    (void)close(ends[1]);
    connection = ends[0];
}

void clerk_start(const char *image)
{
    struct desk desk = {.entry.kind = TRASH_FILES, .volumes = "../..", .trash = -1, .archive = -1};
    char directory[PATH_MAX];
    char path[PATH_MAX];

    (void)fly_copy_string(directory, sizeof directory, image);
    (void)fly_copy_string(path, sizeof path, dirname(directory));
    (void)fly_copy_string(desk.entry.name, sizeof desk.entry.name, basename(path));
    (void)fly_copy_string(desk.entry.owner, sizeof desk.entry.owner, basename(dirname(path)));
    start(&desk, directory);
}

void clerk_start_for(const struct trash_entry entries[static CLERK_ENTRIES], const char *volumes)
{
    struct desk desk = {.volumes = volumes, .choices = entries, .trash = -1, .archive = -1};

    start(&desk, ".");
}

static void send_packet(enum tag tag, const void *bytes, size_t size)
{
    static uint8_t packet[1 + CLERK_PACKET_BYTES];

    packet[0] = (uint8_t)tag;
    memcpy(packet + 1, bytes, size);
    tool_check(connection < 0 || send(connection, packet, 1 + size, MSG_NOSIGNAL) > 0,
               "cannot reach the trash");
}

static void call(enum tag tag, const void *bytes, size_t size, char id[static TRASH_ID_SIZE])
{
    id[0] = '\0';
    send_packet(tag, bytes, size);
    tool_check(connection < 0 || recv(connection, id, TRASH_ID_SIZE, 0) == TRASH_ID_SIZE,
               "cannot reach the trash");
}

bool clerk_begin_entry(size_t index, uint64_t bytes, const char *detail, struct fly_bytes contents)
{
    struct beginning asked = {.bytes = bytes, .index = index, .contents_size = contents.size};
    char id[TRASH_ID_SIZE];

    FLY_CHECK(contents.size <= sizeof asked.contents);
    if (contents.size > 0) {
        memcpy(asked.contents, contents.data, contents.size);
    }
    (void)snprintf(asked.detail, sizeof asked.detail, "%s", detail);
    call(TAG_BEGIN, &asked, sizeof asked, id);
    return id[0] != '\0';
}

bool clerk_begin(uint64_t bytes, const char *detail)
{
    return clerk_begin_entry(0, bytes, detail, (struct fly_bytes){.size = 0});
}

void clerk_write(const void *bytes, size_t size)
{
    send_packet(TAG_DATA, bytes, size);
}

void clerk_write_base(const char *bytes, size_t size)
{
    char id[TRASH_ID_SIZE];

    for (size_t at = 0; at <= size; at += CLERK_PACKET_BYTES) {
        call(TAG_BASE, bytes + at, size - at < CLERK_PACKET_BYTES ? size - at : CLERK_PACKET_BYTES,
             id);
    }
}

void clerk_commit(char id[static TRASH_ID_SIZE])
{
    call(TAG_COMMIT, "", 0, id);
}

void clerk_report(const void *bytes, size_t size, bool replaces)
{
    char id[TRASH_ID_SIZE];

    call(replaces ? TAG_REPORT : TAG_FIRST_REPORT, bytes, size, id);
}
