/* api_release - lists and serves the files of the release. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dash/api/api_internal.h"
#include "dash/api/release_files.h"
#include "proto/base/check.h"

enum { PIECE_SIZE = 64 * 1024 };

/* --- the list --- */

static json_t *problem_json(const struct api *api, const struct release_files *release)
{
    if (release->count == 0) {
        return json_sprintf("node %s has no release: %s", api->config->node, release->problem);
    }
    if (release->version[0] == '\0') {
        return json_sprintf("the release on node %s has no package, so its version is unknown",
                            api->config->node);
    }
    return release_files_match(release, FLY_VERSION)
               ? json_null()
               : json_sprintf("these files are version %s, but node %s runs %s", release->version,
                              api->config->node, FLY_VERSION);
}

void api_get_release(struct api *api, struct http_call *call, const char *rest)
{
    struct release_files release;

    (void)rest;
    if (!api_params(call, NULL, 0)) {
        return;
    }
    release_files_read(api->config->release_dir, &release);
    json_t *files = json_array();
    for (size_t i = 0; i < release.count; i++) {
        const struct release_file *file = &release.files[i];
        api_append(&files,
                   json_pack("{s:s,s:o,s:s?}", "name", file->name, "bytes", api_number(file->size),
                             "sha256", file->sha256[0] != '\0' ? file->sha256 : NULL));
    }
    api_reply(call, 200, NULL,
              json_pack("{s:s?,s:o,s:o}", "version",
                        release.version[0] != '\0' ? release.version : NULL, "problem",
                        problem_json(api, &release), "files", files));
}

/* --- downloads --- */

/* Sends the files `at` to `end` - 1 of the release, one piece whenever the last one has left. */
struct download {
    struct http_call *call;
    const char *dir;
    struct release_files release;
    bool tar;
    size_t at;
    size_t end;
    int fd; /* of the file `at`; -1: not open yet */
    uint64_t sent;
    uint8_t piece[PIECE_SIZE + RELEASE_TAR_BLOCK];
};

static void destroy(void *user)
{
    struct download *d = user;

    if (d->fd >= 0) {
        (void)close(d->fd);
    }
    free(d);
}

/* Returns the size of the next piece of the current file, which may be 0, or -1. */
static ssize_t read_piece(struct download *d)
{
    const struct release_file *file = &d->release.files[d->at];
    const uint64_t left = file->size - d->sent;

    if (d->fd < 0) {
        d->fd = release_files_open(d->dir, file);
        if (d->fd < 0 || d->tar) {
            release_tar_header(&d->release, file, d->piece);
            return d->fd < 0 ? -1 : RELEASE_TAR_BLOCK;
        }
    }
    ssize_t size = read(d->fd, d->piece, left < PIECE_SIZE ? left : PIECE_SIZE);
    if (size < 0 || (size == 0 && left > 0)) {
        return -1;
    }
    d->sent += (uint64_t)size;
    if (d->sent == file->size) {
        const size_t padding = d->tar ? release_tar_padding(file->size) : 0;
        memset(d->piece + size, 0, padding);
        size += (ssize_t)padding;
        (void)close(d->fd);
        d->fd = -1;
        d->sent = 0;
        d->at++;
    }
    return size;
}

/* After an error the body is shorter than its Content-Length, which tells the client. */
static void on_writable(void *user)
{
    struct download *d = user;
    ssize_t size = 0;

    while (size == 0 && d->at < d->end) {
        size = read_piece(d);
    }
    const bool ends = size <= 0;
    if (size == 0 && d->tar) {
        size = RELEASE_TAR_END;
        memset(d->piece, 0, RELEASE_TAR_END);
    }
    if (size > 0) {
        FLY_CHECK(http_stream_write(d->call, (struct fly_bytes){d->piece, (size_t)size}));
    }
    if (ends) {
        http_stream_end(d->call);
        destroy(d);
    }
}

static void refuse_missing(struct http_call *call, const struct release_files *release)
{
    char message[sizeof release->problem + 32];

    (void)snprintf(message, sizeof message, "this node has no release: %s", release->problem);
    api_refuse(call, &(struct api_refusal){
                         .status = 404,
                         .code = "NOT_FOUND",
                         .message = release->count == 0 ? message : "the release has no such file",
                         .hint = "GET /v1/release lists the files"});
}

/* `name` NULL: all files, as a tar archive. */
static void download(struct api *api, struct http_call *call, const char *name)
{
    struct download *d = calloc(1, sizeof *d);
    char archive[RELEASE_NAME_SIZE + 8];

    FLY_CHECK(d != NULL);
    d->call = call;
    d->dir = api->config->release_dir;
    d->tar = name == NULL;
    d->fd = -1;
    release_files_read(d->dir, &d->release);
    while (!d->tar && d->at < d->release.count && strcmp(d->release.files[d->at].name, name) != 0) {
        d->at++;
    }
    if (d->at == d->release.count) {
        refuse_missing(call, &d->release);
        destroy(d);
        return;
    }
    d->end = d->tar ? d->release.count : d->at + 1;
    (void)snprintf(archive, sizeof archive, "%s.tar", d->release.directory);
    const struct http_download what = {
        .type = d->tar ? "application/x-tar" : "application/octet-stream",
        .name = d->tar ? archive : name,
        .size = d->tar ? release_tar_size(&d->release) : d->release.files[d->at].size};
    if (!http_download_begin(call, &what, destroy, on_writable, d)) {
        destroy(d);
    }
}

void api_get_release_file(struct api *api, struct http_call *call, const char *name)
{
    if (api_params(call, NULL, 0)) {
        download(api, call, name);
    }
}

void api_get_release_archive(struct api *api, struct http_call *call, const char *rest)
{
    (void)rest;
    if (api_params(call, NULL, 0)) {
        download(api, call, NULL);
    }
}
