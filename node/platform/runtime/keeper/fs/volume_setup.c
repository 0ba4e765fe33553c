#include "node/platform/runtime/keeper/fs/volume_setup.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/app_share.h"
#include "node/platform/runtime/keeper/fs/idmap.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "node/platform/runtime/keeper/fs/volume_bind.h"
#include "proto/base/check.h"
#include "proto/base/start_script.h"

#define SEEDED "seeded-%zu"
#define TOOL "flylayer"
#define ERROR_PREFIX "volume: "

enum { NUMBER_SIZE = 48, WORDS_SIZE = 8192, LINE_SIZE = 700, VM_ID_DIGITS = 12 };

static const char *text_of(const struct volume_place *place, const char *key)
{
    const char *text = json_string_value(json_object_get(place->entry, key));

    return text != NULL ? text : "";
}

static void close_if_open(int fd)
{
    if (fd >= 0) {
        (void)close(fd);
    }
}

/* --- the tool --- */

static void on_ended(struct child *child, int status)
{
    FLY_CONTAINER(child, struct volume_setup, child)->status = status;
}

static void find_tool(char out[static PATH_MAX])
{
    const ssize_t size = readlink("/proc/self/exe", out, PATH_MAX - sizeof TOOL);

    out[size > 0 ? size : 0] = '\0';
    char *slash = strrchr(out, '/');
    memcpy(slash != NULL ? slash + 1 : out, TOOL, sizeof TOOL);
}

/* Closes `source`. Takes over `step`, the verb with its arguments. */
static enum fly_status start(struct volume_setup *s, const struct volume_place *place, int source,
                             int ids, json_t *step, struct fly_error *error)
{
    char tool[PATH_MAX];
    const char **argv = (const char **)calloc(json_array_size(step) + 3, sizeof *argv);
    const int tree = idmap_clone(place->disk, ids, 0);
    const int volume = tree >= 0 ? openat(tree, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;

    FLY_CHECK(step != NULL && argv != NULL);
    find_tool(tool);
    argv[0] = tool;
    argv[1] = "volume";
    for (size_t i = 0; i < json_array_size(step); i++) {
        argv[i + 2] = json_string_value(json_array_get(step, i));
    }
    s->words = volume >= 0 ? memfd_create("words", MFD_CLOEXEC) : -1;
    const struct child_way way = {.argv = argv, .fds = {source, s->words, s->words, volume, ids}};
    if (s->words >= 0 && child_start(s->children, &s->child, &way)) {
        (void)fly_error_set(error, FLY_ABORTED, "preparing the volume at %s",
                            text_of(place, "path"));
    } else {
        (void)fly_error_set(error, FLY_UNAVAILABLE, "cannot prepare the volume at %s: %s",
                            text_of(place, "path"), strerror(errno));
    }
    close_if_open(volume);
    close_if_open(tree);
    close_if_open(source);
    free((void *)argv);
    json_decref(step);
    return error->status;
}

/* Passes the tool's notes on to the VM's log. */
static enum fly_status take_result(struct volume_setup *s, const struct volume_place *place,
                                   struct fly_error *error)
{
    char words[WORDS_SIZE] = "";
    char text[LINE_SIZE];
    const char *reason = "the operation was killed";
    char *rest = NULL;

    (void)!pread(s->words, words, sizeof words - 1, 0);
    (void)close(s->words);
    s->words = -1;
    for (const char *line = strtok_r(words, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (s->status != 0 && strncmp(line, ERROR_PREFIX, strlen(ERROR_PREFIX)) == 0) {
            reason = line + strlen(ERROR_PREFIX);
        } else {
            (void)snprintf(text, sizeof text, "%.255s: %.400s", text_of(place, "path"), line);
            output_say(s->output, text);
        }
    }
    if (s->status != 0 && s->only_reports) {
        (void)snprintf(text, sizeof text,
                       "%.255s: it is not known which edits the volume hides: %.300s",
                       text_of(place, "path"),
                       WIFSIGNALED(s->status) && WTERMSIG(s->status) == SIGALRM
                           ? "the comparison took too long"
                           : reason);
        output_say(s->output, text);
    }
    return s->status == 0 || s->only_reports
               ? FLY_OK
               : fly_error_set(error, FLY_UNAVAILABLE, "cannot prepare the volume at %s: %s",
                               text_of(place, "path"), reason);
}

/* --- the steps. FLY_OK: there is nothing to do. --- */

/* The directory of the release that the volume covers, or else /dev/null. */
static int open_covered(const struct vm *vm, const struct volume_place *place, int image_root)
{
    const char *path = text_of(place, "path");
    int source = volume_open_in_image(image_root, path, O_DIRECTORY);

    if (app_share_is_chosen(vm) && start_script_path_below(path, "/app")) {
        source =
            volume_open_beneath(APP_SHARE_RELEASE, path + strlen("/app/"), O_RDONLY | O_DIRECTORY);
    }
    return source >= 0 ? source : open("/dev/null", O_RDONLY | O_CLOEXEC);
}

/* The agent removes a replica's directory when the trash has its files. */
static enum fly_status take_over(struct volume_setup *s, const struct vm *vm,
                                 const struct volume_place *place, int awaited, int image_root,
                                 int ids, struct fly_error *error)
{
    char origin[PATH_MAX];
    char replica[sizeof "../" + VM_ID_DIGITS] = "../";
    const ssize_t size = read(awaited, replica + strlen("../"), VM_ID_DIGITS);

    (void)close(awaited);
    if (size == VM_ID_DIGITS && access(replica, F_OK) == 0) {
        return fly_error_set(
            error, FLY_ABORTED,
            "waiting for volume %s: the host has not saved the files of replica %s "
            "yet",
            text_of(place, "path"), replica + strlen("../"));
    }
    json_t *step =
        json_pack("[s, s, s]", "take-over", place->image, volume_cover_origin(vm, place, origin));
    return start(s, place, open_covered(vm, place, image_root), ids, step, error);
}

static enum fly_status fill(struct volume_setup *s, const struct vm *vm,
                            const struct volume_place *place, int image_root, int ids,
                            struct fly_error *error)
{
    char path[PATH_MAX];
    const int awaited = place->nested ? open(volume_beside(place->image, VOLUME_AWAITED, path),
                                             O_RDONLY | O_CLOEXEC)
                                      : -1;

    if (awaited >= 0) {
        return take_over(s, vm, place, awaited, image_root, ids, error);
    }
    const bool wanted = place->nested && json_is_true(json_object_get(place->entry, "fill"));
    const int source =
        wanted ? volume_open_in_image(image_root, text_of(place, "path"), O_DIRECTORY) : -1;

    return source >= 0 ? start(s, place, source, ids,
                               json_pack("[s, s]", "fill", text_of(place, "subpath")), error)
                       : FLY_OK;
}

/* A VM merges once into each image, so that the restart of an old VM does not undo a deploy. A
 * restore or an import brings another image. */
static bool is_seeded(const struct volume_setup *s, const struct volume_place *place, bool mark)
{
    char name[NUMBER_SIZE];
    char identity[NUMBER_SIZE];
    char recorded[NUMBER_SIZE] = "";
    struct statx info = {0};

    (void)statx(AT_FDCWD, place->image, 0, STATX_INO | STATX_BTIME, &info);
    (void)snprintf(name, sizeof name, SEEDED, s->entry);
    (void)snprintf(identity, sizeof identity, "%llu-%u", (unsigned long long)info.stx_ino,
                   info.stx_btime.tv_nsec);
    if (mark) {
        (void)unlink(name);
        return symlink(identity, name) == 0;
    }
    return readlink(name, recorded, sizeof recorded - 1) > 0 && strcmp(recorded, identity) == 0;
}

/* After the first start, links have replaced the image's files. */
static bool has_reported(const struct volume_setup *s)
{
    char name[NUMBER_SIZE];

    (void)snprintf(name, sizeof name, SEEDED, s->entry);
    return faccessat(AT_FDCWD, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

static enum fly_status cover(struct volume_setup *s, const struct vm *vm,
                             const struct volume_place *place, int image_root, int ids,
                             struct fly_error *error)
{
    const enum volume_cover action = volume_cover_decide(vm, place);

    s->only_reports = action == VOLUME_COVER_REPORT;
    if (action == VOLUME_COVER_IGNORE ||
        (s->only_reports ? has_reported(s) : is_seeded(s, place, false))) {
        return FLY_OK;
    }
    const int source = volume_cover_open(vm, place, image_root);
    if (source < 0 && errno != ENOENT && !s->only_reports) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "the release's directory %s: %s",
                             text_of(place, "path"), strerror(errno));
    }
    json_t *step = s->only_reports ? volume_cover_report_step(vm, place, source >= 0)
                                   : volume_cover_merge_step(vm, place);
    if (step == NULL) {
        return FLY_OK;
    }
    return start(s, place, source >= 0 ? source : open("/dev/null", O_RDONLY | O_CLOEXEC), ids,
                 step, error);
}

static enum fly_status seed(struct volume_setup *s, const struct vm *vm,
                            const struct volume_place *place, int image_root, int ids,
                            struct fly_error *error)
{
    uid_t uid = 0;
    gid_t gid = 0;

    if (text_of(place, "seed")[0] == '\0') {
        return cover(s, vm, place, image_root, ids, error);
    }
    if (is_seeded(s, place, false)) {
        return FLY_OK;
    }
    if (!place->nested) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "the volume at %s cannot hold project files: export and import it",
                             text_of(place, "path"));
    }
    const int source = volume_open_beneath(text_of(place, "project_directory"),
                                           text_of(place, "seed"), O_RDONLY | O_DIRECTORY);
    if (source < 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "the project's directory %s: %s",
                             text_of(place, "seed"), strerror(errno));
    }
    if (!json_is_true(json_object_get(place->entry, "read_only"))) {
        volume_find_user(vm, image_root, &uid, &gid);
    }
    return start(s, place, source, ids,
                 json_pack("[s, o, o, s]", "seed", json_sprintf("%u", uid), json_sprintf("%u", gid),
                           place->image),
                 error);
}

enum fly_status volume_setup_advance(struct volume_setup *s, const struct vm *vm,
                                     const struct volume_place *place, int image_root, int ids,
                                     struct fly_error *error)
{
    const bool ran = s->words >= 0;

    if (s->child.pid != 0) {
        return fly_error_set(error, FLY_ABORTED, "preparing the volume at %s",
                             text_of(place, "path"));
    }
    const enum fly_status status = ran         ? take_result(s, place, error)
                                   : s->filled ? seed(s, vm, place, image_root, ids, error)
                                               : fill(s, vm, place, image_root, ids, error);
    if (status != FLY_OK) {
        return status;
    }
    if (ran && s->filled) {
        (void)is_seeded(s, place, true);
    }
    if (ran && !s->filled) {
        char path[PATH_MAX];
        (void)unlink(volume_beside(place->image, VOLUME_AWAITED, path));
    }
    s->only_reports = false;
    s->entry += s->filled;
    s->filled = !s->filled;
    return FLY_OK;
}

void volume_setup_repeat_merge(struct volume_setup *s, size_t entry)
{
    char name[NUMBER_SIZE];

    (void)snprintf(name, sizeof name, SEEDED, entry);
    (void)unlink(name);
    s->entry = entry;
    s->filled = true;
}

void volume_setup_init(struct volume_setup *s, struct fly_list *children, struct output *output)
{
    *s = (struct volume_setup){
        .children = children, .output = output, .child.ended = on_ended, .words = -1};
}

void volume_setup_cancel(struct volume_setup *s)
{
    if (s->children == NULL) {
        return; /* it was never initialized */
    }
    if (s->child.pid != 0) {
        (void)kill(s->child.pid, SIGKILL);
        (void)waitpid(s->child.pid, NULL, 0);
        fly_list_drop(&s->child.link);
    }
    close_if_open(s->words);
    volume_setup_init(s, s->children, s->output);
}
