#include "client/source/image/registry.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/source_failure.h"
#include "client/lib/output/progress.h"
#include "client/lib/scratch.h"
#include "client/lib/session/session.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/process.h"

enum { TEXT_MAX = 8 << 20, WORDS_SIZE = 4096, PATH_SIZE = SCRATCH_PATH_SIZE + 80 };
enum { PROGRESS_MS = 50 };

/* What skopeo gave up with, from its log: time="..." level=fatal msg="reading manifest ...". */
static void put_words(int fd, char out[static WORDS_SIZE])
{
    off_t size = lseek(fd, 0, SEEK_END);
    ssize_t got = pread(fd, out, WORDS_SIZE - 1, size < WORDS_SIZE ? 0 : size - WORDS_SIZE + 1);
    char *to = out;

    out[got > 0 ? got : 0] = '\0';
    const char *from = strstr(out, "level=fatal msg=\"");
    for (from = from != NULL ? from + 17 : out; *from != '\0' && *from != '"' && *from != '\n';
         from++) {
        from += from[0] == '\\' && from[1] != '\0' ? 1 : 0;
        *to++ = *from;
    }
    *to = '\0';
}

static enum fly_status no_room(struct fly_error *error)
{
    source_failure_note();
    return fly_error_set(error, FLY_UNAVAILABLE,
                         "cannot be fetched: %s; set $TMPDIR to a directory with free space",
                         strerror(errno));
}

/* A download into a directory. */
struct pull {
    const char *directory;
    uint64_t total_bytes;
};

/* Includes the temporary files of layers that are still arriving. */
static uint64_t pulled_bytes(const struct pull *pull)
{
    DIR *directory = opendir(pull->directory);
    uint64_t bytes = 0;
    struct stat info;

    if (directory == NULL) {
        return 0;
    }
    for (const struct dirent *e = readdir(directory); e != NULL; e = readdir(directory)) {
        if (fstatat(dirfd(directory), e->d_name, &info, 0) == 0 && S_ISREG(info.st_mode)) {
            bytes += (uint64_t)info.st_size;
        }
    }
    (void)closedir(directory);
    return bytes;
}

/* Returns the wait status. Shows the progress of `pull`, unless that is NULL. */
static int wait_for_skopeo(pid_t child, const struct pull *pull)
{
    static const char what[] = "pulling the image";
    int status = 0;
    pid_t ended = 0;

    if (pull != NULL) {
        progress_end(); /* of the upload that needs the layers */
        progress_transfer(what, 0, pull->total_bytes);
    }
    while ((ended = waitpid(child, &status, pull != NULL ? WNOHANG : 0)) <= 0) {
        if (ended < 0 && errno != EINTR) {
            break;
        }
        if (ended < 0 || poll(NULL, 0, PROGRESS_MS) < 0 || session_interrupted()) {
            (void)kill(child, SIGTERM); /* a person gave up */
        } else if (pull != NULL) {
            progress_transfer(what, pulled_bytes(pull), pull->total_bytes);
        }
    }
    if (pull != NULL) {
        progress_transfer(what, pulled_bytes(pull), pull->total_bytes);
        progress_end();
    }
    return status;
}

/* Runs it to its end. */
static enum fly_status run_skopeo(const char *const *argv, int out, const struct pull *pull,
                                  struct fly_error *error)
{
    char words[WORDS_SIZE];
    int errors = scratch_file();
    int status = 0;
    pid_t child = 0;

    if (errors < 0) {
        return no_room(error);
    }
    const struct fly_process skopeo = {
        .argv = argv,
        .files = {FLY_FILE_NULL(O_RDONLY), FLY_FILE_COPY(out), FLY_FILE_COPY(errors)}};
    const int wrong = fly_process_start(&skopeo, &child);
    status = wrong == 0 ? wait_for_skopeo(child, pull) : 0;
    put_words(errors, words);
    (void)close(errors);
    if (wrong != 0 || status != 0) {
        source_failure_note();
    }
    if (wrong != 0) {
        return fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "cannot be fetched without skopeo (%s): apt install skopeo, or save the "
            "image to a file: 'docker save NAME -o FILE'",
            strerror(wrong));
    }
    return status == 0 ? FLY_OK
                       : fly_error_set(error, FLY_FAILED_PRECONDITION, "cannot be fetched: %.280s",
                                       words[0] != '\0' ? words : "skopeo was terminated");
}

/* A text that skopeo tells of an image, as it is; NULL: `error` says why. */
static char *ask(const char *image, bool config, size_t *size, struct fly_error *error)
{
    const char *const argv[] = {"skopeo", "inspect", "--raw", image, config ? "--config" : NULL,
                                NULL};
    int fd = scratch_file();
    enum fly_status status = fd >= 0 ? run_skopeo(argv, fd, NULL, error) : no_room(error);
    off_t end = status == FLY_OK ? lseek(fd, 0, SEEK_END) : 0;
    char *text = status == FLY_OK && end <= TEXT_MAX ? malloc((size_t)end + 1) : NULL;

    *size = (size_t)end;
    if (status == FLY_OK && (text == NULL || pread(fd, text, *size, 0) != (ssize_t)*size)) {
        (void)fly_error_set(error, FLY_FAILED_PRECONDITION, "has metadata that is too large");
        free(text);
        text = NULL;
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return text;
}

/* The length of the name without its tag and digest. */
static int repository_length(const char *name)
{
    const char *slash = strrchr(name, '/');
    size_t size = strcspn(name, "@");

    /* a colon before the last slash is a port's */
    for (const char *c = slash != NULL ? slash : name; c < name + size; c++) {
        size = *c == ':' ? (size_t)(c - name) : size;
    }
    return (int)size;
}

/* Names an image by what it is, so that its layers are the same when they are fetched. */
static void pin(struct image *image, const char *name,
                const uint8_t digest[static IMAGE_DIGEST_SIZE])
{
    char hex[2 * IMAGE_DIGEST_SIZE + 1];

    fly_hex_encode(digest, IMAGE_DIGEST_SIZE, hex);
    (void)snprintf(image->origin, sizeof image->origin, "docker://%.*s@sha256:%s",
                   repository_length(name), name, hex);
}

/* The manifest of the one image that is wanted, which is then pinned; NULL: `error` says why. */
static json_t *read_manifest(struct image *image, const char *name,
                             const struct manifest_wish *wish, struct fly_error *error)
{
    uint8_t digest[IMAGE_DIGEST_SIZE];
    json_t *manifest = NULL;
    const char *at = strchr(name, '@');

    /* Docker ignores a tag beside a digest, and skopeo refuses it. */
    (void)snprintf(image->origin, sizeof image->origin, "docker://%.*s%s",
                   at != NULL ? repository_length(name) : 0, name, at != NULL ? at : name);
    for (bool chosen = false;; chosen = true) {
        size_t size = 0;
        char *text = ask(image->origin, false, &size, error);
        if (text == NULL) {
            return NULL;
        }
        FLY_CHECK(EVP_Digest(text, size, digest, NULL, EVP_sha256(), NULL) == 1);
        manifest = json_loadb(text, size, 0, NULL);
        free(text);
        pin(image, name, digest);
        if (manifest == NULL) {
            (void)fly_error_set(error, FLY_FAILED_PRECONDITION, "has damaged metadata");
        }
        if (chosen || json_object_get(manifest, "manifests") == NULL) {
            return manifest;
        }
        const json_t *one = manifest_choose(manifest, wish, error);
        enum fly_status status = one != NULL ? manifest_digest(one, digest, error) : FLY_NOT_FOUND;
        json_decref(manifest);
        if (status != FLY_OK) {
            return NULL;
        }
        pin(image, name, digest);
    }
}

enum fly_status registry_read(struct image *image, const char *name,
                              const struct manifest_wish *wish, struct fly_error *error)
{
    size_t size = 0;

    if (strlen(name) > IMAGE_ORIGIN_SIZE - 100) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "is too long for an image name");
    }
    json_t *manifest = read_manifest(image, name, wish, error);
    if (manifest == NULL) {
        return error->status;
    }
    enum fly_status status = manifest_take_layers(manifest, image, error);
    json_decref(manifest);
    char *text = status == FLY_OK ? ask(image->origin, true, &size, error) : NULL;
    if (text == NULL) {
        return error->status;
    }
    json_t *config = json_loadb(text, size, 0, NULL);
    status = manifest_take_config(config, wish, image, error);
    json_decref(config);
    free(text);
    return status;
}

/* The files that skopeo's `dir` has: each blob under the digits of its digest. */
static enum fly_status open_layers(struct image *image, const char *folder, struct fly_error *error)
{
    for (size_t i = 0; i < image->layer_count; i++) {
        char hex[2 * IMAGE_DIGEST_SIZE + 1];
        char path[PATH_SIZE];
        fly_hex_encode(image->layers[i].digest, IMAGE_DIGEST_SIZE, hex);
        (void)snprintf(path, sizeof path, "%s/%s", folder, hex);
        image->layers[i].fd = open(path, O_RDONLY | O_CLOEXEC);
        if (image->layers[i].fd < 0) {
            return fly_error_set(error, FLY_UNAVAILABLE, "is missing layer %s: %s", hex,
                                 strerror(errno));
        }
    }
    return FLY_OK;
}

enum fly_status registry_fetch(struct image *image, struct fly_error *error)
{
    char folder[SCRATCH_PATH_SIZE];
    char to[SCRATCH_PATH_SIZE + 4];
    const char *const argv[] = {"skopeo", "copy", image->origin, to, NULL};

    if (!scratch_folder(folder)) {
        return no_room(error);
    }
    (void)snprintf(to, sizeof to, "dir:%s", folder);
    struct pull pull = {.directory = folder};
    for (size_t i = 0; i < image->layer_count; i++) {
        pull.total_bytes += image->layers[i].size;
    }
    int discarded = open("/dev/null", O_WRONLY | O_CLOEXEC);
    enum fly_status status = run_skopeo(argv, discarded, &pull, error);
    status = status == FLY_OK ? open_layers(image, folder, error) : status;
    (void)close(discarded);
    scratch_remove(folder); /* what is open stays until it is closed */
    return status;
}
