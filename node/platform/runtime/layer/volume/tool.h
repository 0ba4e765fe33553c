/*
 * tool - `flylayer volume VERB`, which moves the bytes of volumes for the agent and for keepers.
 * Shell.
 *
 * Each verb runs once in its own process, and returns only on success. A failure is one line on
 * stderr and the exit code 1.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_TOOL_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_TOOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    TOOL_BLOCK_BYTES = 4096,
    TOOL_SPACE_CHECK_BYTES = 32 << 20, /* written between two calls of tool_need_space */
};

/* --- main.c: need-space BYTES, flush FILE... --- */

/* `argv` begins with the verb. */
_Noreturn void volume_tool_main(int argc, char **argv);

/* --- support.c --- */

__attribute__((format(printf, 1, 2))) _Noreturn void tool_fail(const char *format, ...);
/* Fails with the text and errno unless `ok`. */
void tool_check(bool ok, const char *what);
/* Fails unless the file system of `fd` has this much space above the host's reserve. In a
 * volume's directory, a large request first takes the space of the trash. */
void tool_need_space(int fd, uint64_t bytes);
/* Whether the disk has so much space above the mark at which the agent evicts entries of `trash`.
 * Older entries give way if that suffices. */
bool tool_make_room(int trash, uint64_t bytes);
/* The same, but only expendable entries give way. */
bool tool_make_room_for_expendable(int trash, uint64_t bytes);
bool tool_is_zero(const uint8_t *bytes, size_t size);
/* Moves *start to the next block that is not zero, and returns the length of the run of such
 * blocks. 0: there is none. */
size_t tool_next_run(const uint8_t *bytes, size_t size, size_t *start);
/* The first offset from `at` on that is not in a hole; `size` if there is none. */
uint64_t tool_next_data(int fd, uint64_t at, uint64_t size);
/* The bytes of the file that are not in holes. */
uint64_t tool_count_data(int fd, uint64_t size);
/* Fewer bytes than `size` only at the end of the input. */
size_t tool_read(int fd, void *out, size_t size);
void tool_write(int fd, const void *bytes, size_t size);
void tool_write_at(int fd, const void *bytes, size_t size, uint64_t at);

/* --- mirror.c: mirror IMAGE COPY SUMS, data-bytes IMAGE --- */

/* Makes COPY begin with IMAGE. A second run writes only the chunks whose checksum has changed. */
void volume_mirror(char **arguments);
/* Prints how many bytes that reads. */
void volume_data_bytes(char **arguments);

/* --- blocks.c: in-place DIRECTORY, may-clone IMAGE, clone IMAGE COPY, measure STATE --- */

void volume_in_place(char **arguments);
void volume_may_clone(char **arguments);
void volume_clone(char **arguments);
/* Writes a struct image_usage for each volume in a state directory on btrfs. */
void volume_measure(char **arguments);

/* --- snapshot.c: make-room BYTES, trash FILE KIND DETAIL ID --- */

/* Both run in a volume's directory. */
void volume_make_room(char **arguments);
/* Links FILE into a new entry of the trash. The id is random if ID is empty or already in use. */
void volume_trash(char **arguments);

/* --- image.c: send-image IMAGE, receive-image IMAGE --- */

void volume_send_image(char **arguments);
void volume_send_open_image(int image);
void volume_receive_image(char **arguments);

/* --- moment.c: moment DIRECTORY 'NAME:STAMP ...' PAUSE-LIMIT-MS --- */

/* Writes VOLUME_FORMAT_MOMENT for these volumes in an owner's directory. After a failure, the
 * caller must thaw the volumes and remove their files `new` and `sums`. */
void volume_moment(char **arguments);

/* --- tar.c: send-tar DIRECTORY, receive-tar DIRECTORY --- */

/* Both run in a directory on the host's disk, and are then confined to DIRECTORY. */
void volume_send_tar(char **arguments);
void volume_receive_tar(char **arguments);

/* --- recover.c: recover DIRECTORY --- */

/* Runs in a directory on the host's disk. stdin is the archive of an entry of the trash. */
void volume_recover(char **arguments);

/* --- written.c: list-written and save-written DATABASE-ID FILES-ID VM OWNER APP PROCESS ... --- */

/* Both run in a replica's directory, with the further arguments of
 * node/platform/runtime/keeper/fs/visit.h. The first prints a packed fly.v1.TrashReply with the
 * entries that the second would create, unless an entry's id is empty. */
void volume_list_written(char **arguments);
void volume_save_written(char **arguments);
/* list-keepable: as list-written, with all that `flyrpc apps keep` would take or leave out. */
void volume_list_keepable(char **arguments);

/* --- fill.c: fill SUBPATH, take-over IMAGE [ORIGIN]; seed.c: seed UID GID [IMAGE], follow --- */

/* All run as the VM's root user, in the root of a nested volume that they have locked. stdin is
 * the source directory, and each line on stdout goes to the VM's log. With IMAGE, a merge
 * puts the files that it removes into the trash (clerk.h). */
void volume_fill(char **arguments);
/* A fill with the files that the volume awaits (awaited.h). stdin need not be a directory. */
void volume_take_over(char **arguments);
void volume_seed(char **arguments);
/* follow IMAGE [PATH...]: the merge for a kept directory. It omits the paths, which other mounts
 * cover. stdin need not be a directory. */
void volume_follow(char **arguments);
/* The same for a project in git. The second argument is Release.untracked, in hex. */
void volume_follow_checkout(char **arguments);

/* --- hidden.c: find-hidden IMAGE LIST ROOT SUBPATH only|except [PATH...] --- */

/* Has the same descriptors. ROOT is "data" in a nested volume, and else empty. */
void volume_find_hidden(char **arguments);

#endif
