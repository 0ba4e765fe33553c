#include "client/source/image/skopeo.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/lib/advice.h"
#include "client/lib/output/progress.h"
#include "client/lib/scratch.h"
#include "client/lib/session/session.h"
#include "client/source/credentials/stored.h"
#include "client/source/image/edge_fetch.h"
#include "client/source/image/login.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/process.h"
#include "proto/base/program.h"

enum { TEXT_MAX = 8 << 20, MESSAGE_SIZE = 4096 };
enum { POLL_MS = 20, ATTEMPTS_MAX = 4, FIRST_PAUSE_MS = 500 };
enum { RATE_LIMIT_WAIT_S = 30 }; /* the sum of skopeo's own pauses, without a Retry-After */

static bool loopback_distrusted;
static bool has_run_here;
static json_t *limited_hosts; /* its keys are the registries whose rate limit outlasted a wait */

struct run {
    const char *const *argv;
    int out;
    const char *directory; /* of a download, whose progress is shown; NULL: it is none */
    uint64_t total_bytes;
    struct edge_fetch fetch;    /* the same job, for an edge */
    char message[MESSAGE_SIZE]; /* why it failed */
    int log;
    off_t log_searched;
    bool limited;       /* the registry has answered 429 */
    long paused_s;      /* the sum of the pauses that skopeo has announced */
    int64_t give_up_ms; /* 0: those pauses end in time */
};

void skopeo_distrust_loopback(void)
{
    loopback_distrusted = true;
}

void skopeo_init(struct skopeo *skopeo, const char *name)
{
    *skopeo = (struct skopeo){.name = name};
    reference_locate(name, &skopeo->reference);
    skopeo->local = !loopback_distrusted && skopeo->reference.certain &&
                    reference_is_loopback(skopeo->reference.host);
    skopeo->reference.insecure = skopeo->reference.insecure || skopeo->local;
}

bool skopeo_has_run_here(void)
{
    return has_run_here;
}

/* --- failures --- */

/* Reads the log's last line: time="..." level=fatal msg="reading manifest ...". */
static void read_message(int fd, char out[static MESSAGE_SIZE])
{
    static const char mark[] = "level=fatal msg=\"";
    const off_t size = lseek(fd, 0, SEEK_END);
    const ssize_t got =
        pread(fd, out, MESSAGE_SIZE - 1, size < MESSAGE_SIZE ? 0 : size - MESSAGE_SIZE + 1);
    char *to = out;

    out[got > 0 ? got : 0] = '\0';
    const char *from = strstr(out, mark);
    const char *unmarked = strstr(out, "level=debug") == NULL ? out : "";
    for (from = from != NULL ? from + strlen(mark) : unmarked;
         *from != '\0' && *from != '"' && *from != '\n'; from++) {
        const bool escaped = from[0] == '\\' && from[1] != '\0';
        from += escaped;
        *to++ = (char)(escaped && *from == 'n' ? ' ' : *from);
    }
    while (to > out && to[-1] == ' ') {
        to--;
    }
    *to = '\0';
}

/* A message begins with the steps that were in progress, and ends with the cause. */
static const char *last_words(const char *message, size_t max)
{
    const char *cut = strlen(message) > max ? message + strlen(message) - max : message;
    const char *clause = cut != message ? strstr(cut, ": ") : NULL;

    return clause != NULL ? clause + 2 : cut;
}

/* Nobody can sign in on the node where a worker runs. */
static enum fly_status explain_in_worker(const struct skopeo *skopeo, struct fly_error *error)
{
    const char *host = skopeo->reference.host;
    const bool limited = skopeo->fault == SKOPEO_RATE_LIMIT;

    if (stored_problem()[0] != '\0') {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "cannot be fetched: %.60s refused the request, and the stored "
                             "credentials are unavailable: %.150s",
                             host, stored_problem());
    }
    char words[FLY_ERROR_TEXT_SIZE];
    (void)snprintf(words, sizeof words, "%.60s --user NAME", host);
    return fly_error_set(
        error, FLY_FAILED_PRECONDITION, "cannot be fetched: %s, store a%s login with %.100s",
        limited ? "the registry's rate limit is used up (HTTP 429): try again "
                  "later; to raise the limit"
                : "access is denied: check the image's name; if it is private",
        skopeo->had_login ? "nother" : "", ADVISE_ACTION_ON(ADVICE_SET_CREDENTIAL, words));
}

static enum fly_status explain(const struct skopeo *skopeo, const char *message,
                               struct fly_error *error)
{
    enum { SHORT = 80, LONG = 280 };
    const char *host = skopeo->reference.host;

    if (stored_available() &&
        (skopeo->fault == SKOPEO_UNAUTHORIZED || skopeo->fault == SKOPEO_RATE_LIMIT)) {
        return explain_in_worker(skopeo, error);
    }
    switch (skopeo->fault) {
    case SKOPEO_RATE_LIMIT:
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "cannot be fetched: the rate limit of %.60s is used up (HTTP 429): "
                             "try again later, or sign in with 'skopeo login %.60s' or 'docker "
                             "login', which usually raises the limit",
                             host, host);
    case SKOPEO_UNAUTHORIZED:
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "cannot be fetched: %s: check the image's name; if the image is "
                             "private, sign in with 'skopeo login %.60s' or 'docker login' on this "
                             "computer, which does not use 'flyrpc credentials'",
                             last_words(message, SHORT), host);
    case SKOPEO_PLAIN_HTTP:
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "cannot be fetched: %.60s does not use TLS: if you trust the network, "
                             "add a [[registry]] with location = \"%.60s\" and insecure = true to "
                             "/etc/containers/registries.conf",
                             host, host);
    case SKOPEO_OTHER:
    case SKOPEO_INTERRUPTION:
    case SKOPEO_UNREACHABLE:
    case SKOPEO_MISSING:
    default:
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "cannot be fetched: %s",
                             message[0] != '\0' ? last_words(message, LONG)
                                                : "skopeo was terminated");
    }
}

/* --- runs --- */

static uint64_t bytes_in(const char *layout, const char *below)
{
    char path[SCRATCH_PATH_SIZE + 16];
    uint64_t bytes = 0;
    struct stat info;

    (void)snprintf(path, sizeof path, "%s/%s", layout, below);
    DIR *directory = opendir(path);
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

/* A layer that is still arriving is a temporary file at the top of the layout. */
static void show_progress(const struct run *run)
{
    if (run->directory == NULL) {
        return;
    }
    const uint64_t bytes = bytes_in(run->directory, "blobs/sha256") + bytes_in(run->directory, ".");
    if (run->total_bytes == 0) {
        progress_stream("pulling the image", bytes);
    } else {
        progress_transfer("pulling the image", bytes, run->total_bytes);
    }
}

/* After a 429, skopeo pauses for as long as the registry asks, and says so only in its debug log.
 * Returns the seconds of the next such pause there, or -1. */
static long read_pause(struct run *run)
{
    static const char sleeps[] = "sleeping for ";
    char line[MESSAGE_SIZE];

    for (ssize_t got; (got = pread(run->log, line, sizeof line - 1, run->log_searched)) > 0;) {
        const char *end = memchr(line, '\n', (size_t)got);
        if (end == NULL && got < (ssize_t)sizeof line - 1) {
            break;
        }
        got = end != NULL ? end + 1 - line : got;
        line[got] = '\0';
        run->log_searched += got;
        if (strstr(line, "msg=\"Too many requests to ") != NULL) {
            const char *number = strstr(line, sleeps);
            return number != NULL ? strtol(number + strlen(sleeps), NULL, 10) : 0;
        }
    }
    return -1;
}

/* Some registries limit the requests per second, so one wait is worthwhile. Only the pauses count,
 * because a download may take long after a single 429. */
static void watch_rate_limit(const struct skopeo *skopeo, pid_t child, struct run *run)
{
    const int64_t now_ms = fly_clock_boot_ms();
    const long pause_s = run->give_up_ms == 0 ? read_pause(run) : -1;
    const long left_s = skopeo->has_waited ? -1 : RATE_LIMIT_WAIT_S - run->paused_s;

    if (pause_s > left_s) {
        run->give_up_ms = now_ms + 1000 * left_s;
    } else if (pause_s > 0) {
        run->paused_s += pause_s;
    }
    if (run->give_up_ms != 0 && now_ms >= run->give_up_ms) {
        (void)kill(child, SIGKILL);
        return;
    }
    if (pause_s < 0 || run->limited) {
        return;
    }
    run->limited = true;
    progress_end();
    fly_program_say("%.200s: the registry's rate limit is reached (HTTP 429); waiting to try again",
                    skopeo->name);
}

/* Returns the wait status. */
static int wait_for_skopeo(const struct skopeo *skopeo, pid_t child, struct run *run)
{
    const bool shows = run->directory != NULL;
    int status = 0;

    if (shows) {
        progress_end(); /* of the upload that needs the layers */
    }
    show_progress(run);
    while (waitpid(child, &status, WNOHANG) == 0) {
        (void)poll(NULL, 0, POLL_MS);
        if (session_interrupted()) {
            (void)kill(child, SIGTERM); /* a person gave up */
        } else {
            watch_rate_limit(skopeo, child, run);
            show_progress(run);
        }
    }
    show_progress(run);
    if (shows) {
        progress_end();
    }
    return status;
}

static enum fly_status run_once(struct skopeo *skopeo, struct run *run, struct fly_error *error)
{
    const int errors = scratch_file();
    pid_t child = 0;

    skopeo->fault = SKOPEO_OTHER;
    if (errors < 0) {
        return skopeo_no_room(error);
    }
    run->log = errors;
    run->log_searched = 0;
    run->limited = false;
    run->paused_s = 0;
    run->give_up_ms = 0;
    (void)!ftruncate(run->out, 0);
    (void)lseek(run->out, 0, SEEK_SET);
    const struct fly_process process = {
        .argv = run->argv,
        .directory = run->directory,
        .files = {FLY_FILE_NULL(O_RDONLY), FLY_FILE_COPY(run->out), FLY_FILE_COPY(errors)}};
    const int problem = fly_process_start(&process, &child);
    const int status = problem == 0 ? wait_for_skopeo(skopeo, child, run) : 0;
    read_message(errors, run->message);
    (void)close(errors);
    if (problem != 0) {
        skopeo->fault = SKOPEO_MISSING;
        return fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "cannot be fetched without skopeo (%s): apt install skopeo, or save the "
            "image to a file: 'docker save NAME -o FILE'",
            strerror(problem));
    }
    has_run_here = true;
    if (status == 0) {
        return FLY_OK;
    }
    skopeo->fault = run->give_up_ms != 0 ? SKOPEO_RATE_LIMIT : skopeo_classify(run->message);
    stored_scrub(run->message);
    return explain(skopeo, run->message, error);
}

/* skopeo's --retry-times does not cover a download that ends early, or a server's error. */
static enum fly_status run_with_retries(struct skopeo *skopeo, struct run *run,
                                        struct fly_error *error)
{
    enum { CAUSE_MAX = 100 };
    struct login login;
    bool lent = login_begin(&login, skopeo->reference.host);

    skopeo->had_login = lent;
    enum fly_status status = run_once(skopeo, run, error);

    for (int attempt = 1; status != FLY_OK && !session_interrupted();) {
        if (lent && skopeo->fault == SKOPEO_UNAUTHORIZED) { /* a public image needs no login */
            login_end(&login);
            lent = false;
        } else if (skopeo->fault == SKOPEO_INTERRUPTION && !skopeo->hurries &&
                   attempt < ATTEMPTS_MAX) {
            fly_program_say("%.200s: %s; trying again", skopeo->name,
                            last_words(run->message, CAUSE_MAX));
            if (!session_pause((int64_t)FIRST_PAUSE_MS << (attempt++ - 1))) {
                break;
            }
        } else {
            break;
        }
        status = run_once(skopeo, run, error);
    }
    login_end(&login);
    if (status != FLY_OK && skopeo->fault == SKOPEO_MISSING && edge_fetch_is_possible(skopeo)) {
        return edge_fetch_run(skopeo, &run->fetch, error);
    }
    return status;
}

/* A command waits for a registry's rate limit once, and not again for each of its images. */
static enum fly_status fetch(struct skopeo *skopeo, struct run *run, struct fly_error *error)
{
    const char *host = skopeo->reference.host;

    limited_hosts = limited_hosts != NULL ? limited_hosts : json_object();
    skopeo->has_waited = skopeo->has_waited || json_object_get(limited_hosts, host) != NULL;
    const enum fly_status status = run_with_retries(skopeo, run, error);
    if (status != FLY_OK && skopeo->fault == SKOPEO_RATE_LIMIT) {
        (void)json_object_set_new(limited_hosts, host, json_true());
    }
    return status;
}

char *skopeo_inspect(struct skopeo *skopeo, const char *source, bool config, size_t *size,
                     struct fly_error *error)
{
    const char *argv[] = {"skopeo", "--debug", "inspect", "--raw", source, NULL, NULL, NULL};
    struct run run = {.argv = argv, .out = scratch_file()};
    size_t count = 5;

    run.fetch = (struct edge_fetch){.part = config ? FLY__V1__IMAGE_FETCH__PART__CONFIG
                                                   : FLY__V1__IMAGE_FETCH__PART__MANIFEST,
                                    .source = source,
                                    .file = run.out};
    if (config) {
        argv[count++] = "--config";
    }
    argv[count] = skopeo->local ? "--tls-verify=false" : NULL;
    const enum fly_status status =
        run.out >= 0 ? fetch(skopeo, &run, error) : skopeo_no_room(error);
    const off_t end = status == FLY_OK ? lseek(run.out, 0, SEEK_END) : 0;
    char *text = status == FLY_OK && end <= TEXT_MAX ? malloc((size_t)end + 1) : NULL;

    *size = (size_t)end;
    if (status == FLY_OK && (text == NULL || pread(run.out, text, *size, 0) != (ssize_t)*size)) {
        (void)fly_error_set(error, FLY_FAILED_PRECONDITION, "has metadata that is too large");
        free(text);
        text = NULL;
    }
    if (run.out >= 0) {
        (void)close(run.out);
    }
    return text;
}

bool skopeo_prepare_layout(const char *directory)
{
    char path[SCRATCH_PATH_SIZE + 16];

    (void)snprintf(path, sizeof path, "%s/blobs", directory);
    if (mkdir(path, 0700) != 0) {
        return false;
    }
    (void)snprintf(path, sizeof path, "%s/blobs/sha256", directory);
    return mkdir(path, 0700) == 0;
}

/* skopeo skips each blob for which the layout has a file. */
bool skopeo_omit_blob(const char *directory, const char *hex)
{
    char path[SCRATCH_PATH_SIZE + 80];

    (void)snprintf(path, sizeof path, "%s/blobs/sha256/%.64s", directory, hex);
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return fd >= 0 && close(fd) == 0;
}

enum fly_status skopeo_copy(struct skopeo *skopeo, const char *source, const char *directory,
                            uint64_t bytes, struct fly_error *error)
{
    /* The policy still checks signatures, which a layout cannot store. The path is relative,
     * because skopeo would end it at a colon. */
    const char *const argv[] = {"skopeo",
                                "--debug",
                                "copy",
                                "--remove-signatures",
                                "--dest-oci-accept-uncompressed-layers",
                                source,
                                "oci:.:image",
                                skopeo->local ? "--src-tls-verify=false" : NULL,
                                NULL};
    struct run run = {.argv = argv,
                      .out = scratch_file(),
                      .directory = directory,
                      .total_bytes = bytes,
                      .fetch = {.part = FLY__V1__IMAGE_FETCH__PART__LAYERS,
                                .source = source,
                                .directory = directory}};

    if (run.out < 0) {
        return skopeo_no_room(error);
    }
    const enum fly_status status = fetch(skopeo, &run, error);
    (void)close(run.out);
    return status;
}

enum fly_status skopeo_save(struct skopeo *skopeo, const char *source, const char *arch,
                            const char *directory, struct fly_error *error)
{
    char destination[SCRATCH_PATH_SIZE + 256];
    const char *const argv[] = {"skopeo",
                                "--debug",
                                "--override-os=linux",
                                "--override-arch",
                                arch,
                                "copy",
                                "--remove-signatures",
                                source,
                                destination,
                                skopeo->local ? "--src-tls-verify=false" : NULL,
                                NULL};
    struct run run = {.argv = argv,
                      .out = scratch_file(),
                      .fetch = {.part = FLY__V1__IMAGE_FETCH__PART__DIRECTORY,
                                .source = source,
                                .arch = arch,
                                .directory = directory}};

    if (run.out < 0) {
        return skopeo_no_room(error);
    }
    (void)snprintf(destination, sizeof destination, "dir:%s", directory);
    const enum fly_status status = fetch(skopeo, &run, error);
    (void)close(run.out);
    return status;
}
