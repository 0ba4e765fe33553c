#include "client/source/image/edge_fetch.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/output/notice.h"
#include "client/lib/output/progress.h"
#include "client/lib/scratch.h"
#include "client/source/credentials/stored.h"
#include "fly/v1/deploys.rpc.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/program.h"
#include "proto/model/edge_worker.h"
#include "proto/model/placement.h"

#define PART(name) FLY__V1__IMAGE_FETCH__PART__##name

enum {
    CALL_MS = 60000,
    CANCEL_MS = 2000,
    WAIT_MS = 10000,
    BLOB_NAME_SIZE = 65,
    HEADER_SIZE = 128,
};

static struct {
    char *addr; /* NULL: no cluster is known */
    char *token;
    char *ca_pem;
} cluster;

struct job {
    struct session session;
    struct rpc_reply reply;
    const Fly__V1__Deploy *deploy; /* in `reply` */
    char id[FLY_NAME_SIZE];
    struct fly_error *error;
};

static void replace(char **text, const char *value)
{
    free(*text);
    *text = value != NULL ? strdup(value) : NULL;
    FLY_CHECK(value == NULL || *text != NULL);
}

void edge_fetch_allow(const struct session *session)
{
    replace(&cluster.addr, session->addr);
    replace(&cluster.token, session->token);
    replace(&cluster.ca_pem, session->ca_pem);
}

bool edge_fetch_is_possible(const struct skopeo *skopeo)
{
    return cluster.addr != NULL && !stored_available() &&
           !reference_is_loopback(skopeo->reference.host);
}

/* --- calls --- */

static bool fail_call(struct job *job, struct failure *failure)
{
    (void)fly_error_set(job->error, FLY_FAILED_PRECONDITION,
                        "cannot be fetched without skopeo (apt install skopeo), because the "
                        "cluster does not fetch it: %.200s",
                        failure->message);
    failure_fini(failure);
    return false;
}

static bool call(struct job *job, const struct rpc_method *method, const ProtobufCMessage *request)
{
    struct failure failure = {0};

    rpc_reply_fini(&job->reply);
    if (session_call_again(&job->session, method, request, CALL_MS, &job->reply, &failure) !=
        FLY_OK) {
        return fail_call(job, &failure);
    }
    job->deploy = (const Fly__V1__Deploy *)job->reply.message;
    return true;
}

static bool get(struct job *job, uint64_t from_line, uint64_t offset)
{
    Fly__V1__GetDeployRequest request = FLY__V1__GET_DEPLOY_REQUEST__INIT;

    request.id = job->id;
    request.from_line = from_line;
    request.wait_ms = WAIT_MS;
    request.download_offset = offset;
    return call(job, &rpc_deploys_get, &request.base);
}

/* Stops the worker, or frees the edge's disk. */
static void cancel(struct job *job)
{
    Fly__V1__CancelDeployRequest request = FLY__V1__CANCEL_DEPLOY_REQUEST__INIT;
    const bool was_interrupted = session_resume();

    request.id = job->id;
    rpc_reply_fini(&job->reply);
    (void)session_call(&job->session, &rpc_deploys_cancel, &request.base, CANCEL_MS, &job->reply,
                       NULL);
    if (was_interrupted) {
        session_interrupt();
    }
}

/* The blobs that have a file in the layout. The caller frees the names. */
static size_t list_blobs(const char *directory, char *names[static EDGE_WORKER_OMITTED_MAX])
{
    DIR *blobs = opendir(directory);
    size_t count = 0;

    for (const struct dirent *e = blobs != NULL ? readdir(blobs) : NULL;
         e != NULL && count < EDGE_WORKER_OMITTED_MAX; e = readdir(blobs)) {
        if (strlen(e->d_name) == BLOB_NAME_SIZE - 1) {
            names[count] = strdup(e->d_name);
            FLY_CHECK(names[count++] != NULL);
        }
    }
    if (blobs != NULL) {
        (void)closedir(blobs);
    }
    return count;
}

static bool start(struct job *job, const struct skopeo *skopeo, const struct edge_fetch *fetch,
                  const char *directory)
{
    Fly__V1__StartDeployRequest request = FLY__V1__START_DEPLOY_REQUEST__INIT;
    Fly__V1__ImageFetch wanted = FLY__V1__IMAGE_FETCH__INIT;
    char *omitted[EDGE_WORKER_OMITTED_MAX];

    wanted.part = fetch->part;
    wanted.hurries = skopeo->has_waited; /* an edge that hurries gives up at the first 429 */
    if (fetch->part == PART(LAYERS)) {
        wanted.omitted = omitted;
        wanted.n_omitted = list_blobs(directory, omitted);
    } else if (fetch->part == PART(DIRECTORY)) {
        wanted.arch = (char *)(uintptr_t)fetch->arch;
    }
    request.action = FLY__V1__DEPLOY_ACTION__DEPLOY_ACTION_FETCH_IMAGE;
    request.image = (char *)(uintptr_t)fetch->source + strlen(SKOPEO_TRANSPORT);
    request.fetch = &wanted;
    const bool started = call(job, &rpc_deploys_start, &request.base);
    for (size_t i = 0; i < wanted.n_omitted; i++) {
        free(omitted[i]);
    }
    return started && fly_copy_string(job->id, sizeof job->id, job->deploy->id);
}

static bool wait_for_worker(struct job *job)
{
    while (job->deploy->state < FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED) {
        for (size_t i = 0; i < job->deploy->n_lines; i++) {
            const struct progress_notice notice =
                notice_of_line(job->deploy->lines, job->deploy->notices, job->deploy->n_notices, i);
            notice_put("flyrpc: on the edge", &notice);
        }
        if (!get(job, job->deploy->next_line, UINT64_MAX)) {
            return false;
        }
    }
    return true;
}

static void take_fault(const struct job *job, struct skopeo *skopeo)
{
    json_t *result = json_loads(job->deploy->result, 0, NULL);
    const json_t *fault = json_object_get(json_object_get(result, "error"), "fault");

    skopeo->fault = skopeo_fault_by_name(json_is_string(fault) ? json_string_value(fault) : "");
    (void)fly_error_set(job->error, FLY_FAILED_PRECONDITION,
                        "%s%.270s (this computer has no skopeo, so the edge tried)",
                        fault != NULL ? "" : "cannot be fetched: ", job->deploy->error);
    json_decref(result);
}

static bool download(struct job *job, int file)
{
    const uint64_t size = job->deploy->download_size;
    uint64_t done = 0;

    progress_end(); /* of the upload that needs the layers */
    while (done < size && get(job, UINT64_MAX, done)) {
        const ProtobufCBinaryData part = job->deploy->download;
        if (part.len == 0) {
            (void)fly_error_set(job->error, FLY_UNAVAILABLE,
                                "cannot be fetched: the edge has dropped its copy: try again");
            break;
        }
        if (!fly_write_all_at(file, part.data, part.len, (off_t)done)) {
            (void)skopeo_no_room(job->error);
            break;
        }
        done += part.len;
        progress_transfer("downloading the image from the edge", done, size);
    }
    progress_end();
    return done >= size;
}

/* --- a series of files --- */

/* Reads "NAME SIZE\n", and moves *at behind it. */
static bool read_header(int series, off_t *at, char name[static HEADER_SIZE], uint64_t *size)
{
    const ssize_t got = pread(series, name, HEADER_SIZE - 1, *at);
    char *end = NULL;

    name[got > 0 ? got : 0] = '\0';
    const size_t length = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.");
    if (length == 0 || name[0] == '.' || name[length] != ' ') {
        return false;
    }
    name[length] = '\0';
    *size = strtoull(name + length + 1, &end, 10);
    *at += end + 1 - name;
    return *end == '\n';
}

static enum fly_status split(int series, int directory, struct fly_error *error)
{
    const off_t end = lseek(series, 0, SEEK_END);
    char name[HEADER_SIZE];
    uint64_t size = 0;

    for (off_t at = 0; at < end;) {
        if (!read_header(series, &at, name, &size) || size > (uint64_t)(end - at)) {
            return fly_error_set(error, FLY_UNAVAILABLE, "arrived damaged from the edge");
        }
        const off_t stop = at + (off_t)size;
        const int file = openat(directory, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
        while (file >= 0 && at < stop && sendfile(file, series, &at, (size_t)(stop - at)) > 0) {
        }
        if (file < 0 || close(file) != 0 || at < stop) {
            return skopeo_no_room(error);
        }
    }
    return FLY_OK;
}

static enum fly_status download_series(struct job *job, const char *path)
{
    const int series = scratch_file();
    const int directory = mkdir(path, 0755) == 0 || errno == EEXIST
                              ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
                              : -1;
    enum fly_status status = series >= 0 && directory >= 0 ? FLY_OK : skopeo_no_room(job->error);

    if (status == FLY_OK) {
        status = download(job, series) ? split(series, directory, job->error) : job->error->status;
    }
    if (series >= 0) {
        (void)close(series);
    }
    if (directory >= 0) {
        (void)close(directory);
    }
    return status;
}

static enum fly_status take_result(struct job *job, struct skopeo *skopeo,
                                   const struct edge_fetch *fetch, const char *directory)
{
    if (job->deploy->state != FLY__V1__DEPLOY_STATE__DEPLOY_STATE_SUCCEEDED) {
        take_fault(job, skopeo);
        return job->error->status;
    }
    skopeo->fault = SKOPEO_OTHER;
    if (fetch->directory != NULL) {
        return download_series(job, directory);
    }
    return download(job, fetch->file) ? FLY_OK : job->error->status;
}

enum fly_status edge_fetch_run(struct skopeo *skopeo, const struct edge_fetch *fetch,
                               struct fly_error *error)
{
    struct job job = {.error = error};
    char directory[SCRATCH_PATH_SIZE + 256];

    (void)snprintf(directory, sizeof directory, "%s%s",
                   fetch->directory != NULL ? fetch->directory : "",
                   fetch->part == PART(LAYERS) ? "/blobs/sha256" : "");
    session_init(&job.session, cluster.addr, cluster.token);
    job.session.ca_pem = cluster.ca_pem;
    const enum fly_status status = start(&job, skopeo, fetch, directory) && wait_for_worker(&job)
                                       ? take_result(&job, skopeo, fetch, directory)
                                       : FLY_FAILED_PRECONDITION;
    if (job.id[0] != '\0') {
        cancel(&job);
    }
    rpc_reply_fini(&job.reply);
    session_fini(&job.session);
    return status;
}
