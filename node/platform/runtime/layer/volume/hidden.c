/*
 * hidden - reports the edits of a release that a volume covers. It never writes to the volume: the
 * list of the previous release's files is beside the volume's image.
 */
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/layer/confine/confine.h"
#include "node/platform/runtime/layer/volume/beneath.h"
#include "node/platform/runtime/layer/volume/clerk.h"
#include "node/platform/runtime/layer/volume/manifest.h"
#include "node/platform/runtime/layer/volume/report.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/base/file.h"
#include "proto/base/kept_volume.h"

enum { IMAGE, LIST, ROOT, SUBPATH, SELECTION, FIRST_PATH }; /* the arguments */
enum { RELEASE = STDIN_FILENO, VOLUME = 3, NAME_SIZE = 64 };
enum { HIDDEN_CHECK_MS = 5000 }; /* the program waits meanwhile */

struct comparison {
    int data;
    const char *subpath;
    bool has_base;
    struct manifest base;
    struct manifest release;
    struct report report;
};

static bool has_contents(const char *path)
{
    struct stat info;

    return fstatat(RELEASE, path, &info, AT_SYMLINK_NOFOLLOW) == 0 && info.st_size > 0;
}

/* Does not read a large file of the volume in vain. */
static bool has_same_size(int data, const char *path)
{
    const int fd = beneath_open(data, path, O_PATH | O_NOFOLLOW);
    struct stat own;
    struct stat released;

    if (fd < 0) {
        return false;
    }
    const bool same = fstat(fd, &own) == 0 &&
                      fstatat(RELEASE, path, &released, AT_SYMLINK_NOFOLLOW) == 0 &&
                      own.st_size == released.st_size;
    (void)close(fd);
    return same;
}

static void compare_file(struct comparison *c, const struct manifest_entry *e)
{
    const struct merge_version *released = manifest_find(&c->release, e->path);
    char path[REPORT_PATH_SIZE];

    if (e->version.kind == MERGE_DIRECTORY ||
        !merge_has_changed(manifest_find(&c->base, e->path), released) ||
        (!c->has_base && !has_contents(e->path))) {
        return;
    }
    const struct merge_version own =
        manifest_read_version(c->data, e->path, has_same_size(c->data, e->path));
    if (merge_has_changed(&own, released)) {
        (void)snprintf(path, sizeof path, "%s%s%s", c->subpath, c->subpath[0] != '\0' ? "/" : "",
                       e->path);
        report_unused(&c->report, path, FLY__V1__UNUSED_EDIT_CAUSE__UNUSED_EDIT_CAUSE_HIDDEN);
    }
}

static void compare(struct comparison *c)
{
    for (size_t i = 0; i < c->release.count; i++) {
        compare_file(c, &c->release.entries[i]);
    }
    for (size_t i = 0; i < c->base.count; i++) {
        if (manifest_find(&c->release, c->base.entries[i].path)->kind == MERGE_ABSENT) {
            compare_file(c, &c->base.entries[i]);
        }
    }
    (void)alarm(0);
    if (c->report.unused_count > 0) {
        (void)printf("the volume hides the release's version of %s (files in total: %u)\n",
                     c->report.unused[0], c->report.unused_count);
        report_store(&c->report, true);
    }
}

static void load_base(struct comparison *c, char **arguments)
{
    c->has_base = manifest_load(&c->base, arguments[LIST]);
    if (!c->has_base && arguments[ROOT][0] != '\0' && c->subpath[0] == '\0') {
        tool_check(fchdir(VOLUME) == 0, "cannot read the volume");
        c->has_base = manifest_load(&c->base, KEPT_VOLUME_MANIFEST);
        tool_check(chdir("/") == 0, "cannot read the volume");
    }
}

static void scan_names(struct manifest *m, char *const *names)
{
    for (; *names != NULL; names++) {
        const struct merge_version version = manifest_read_version(RELEASE, *names, true);
        /* A link may be the keeper's own. */
        if (version.kind == MERGE_FILE || version.kind == MERGE_PROGRAM) {
            manifest_add(m, *names, &version, MERGE_KEEP);
        }
    }
    manifest_sort(m);
}

/* Several replicas may start at once. */
static void store_list(const struct manifest *m, const char *file)
{
    char temporary[NAME_SIZE];
    const struct fly_replacement how = {
        .temporary = temporary, .mode = 0666, .durability = FILE_SYNC_CONTENT};
    char *bytes = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&bytes, &size);

    if (out == NULL) {
        return;
    }
    (void)snprintf(temporary, sizeof temporary, "%.40s.%d", file, (int)getpid());
    const bool is_complete = manifest_write(m, "", out);
    if (fclose(out) == 0 && is_complete) {
        (void)fly_file_replace(AT_FDCWD, file, bytes, size, &how);
    }
    free(bytes);
}

/* An edit without a path tells the deploy that the result is unknown. Storing a report allocates
 * nothing. */
static void give_up(int number)
{
    static struct report unknown = {
        .unused_count = 1, .causes = {FLY__V1__UNUSED_EDIT_CAUSE__UNUSED_EDIT_CAUSE_HIDDEN}};

    report_store(&unknown, true);
    (void)raise(number);
}

void volume_find_hidden(char **arguments)
{
    static struct comparison c;

    clerk_start(arguments[IMAGE]);
    tool_check(chdir(dirname(arguments[IMAGE])) == 0 && confine(),
               "cannot enter the volume's directory");
    (void)sigaction(
        SIGALRM, &(struct sigaction){.sa_handler = give_up, .sa_flags = (int)SA_RESETHAND}, NULL);
    (void)alarm(HIDDEN_CHECK_MS / 1000);
    c.subpath = arguments[SUBPATH];
    c.data = beneath_open(beneath_open(VOLUME, arguments[ROOT], O_PATH), c.subpath,
                          O_RDONLY | O_DIRECTORY);
    load_base(&c, arguments);
    if (strcmp(arguments[SELECTION], "only") == 0) {
        scan_names(&c.release, arguments + FIRST_PATH);
    } else {
        manifest_omit(&c.base, arguments + FIRST_PATH);
        manifest_scan_release(&c.release, RELEASE, arguments + FIRST_PATH);
    }
    /* A new volume hides no edit, and an entrypoint may yet fill it. */
    if (c.data >= 0 && (c.has_base || !beneath_is_empty(c.data))) {
        compare(&c);
    }
    (void)alarm(0);
    store_list(&c.release, arguments[LIST]);
}
