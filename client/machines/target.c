#include "client/machines/target.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/config/context.h"
#include "client/lib/output/progress.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/json_member.h"
#include "proto/base/small_file.h"

/* Holds the claim of the latest upgrade. */
#define CLAIM_FILE TARGET_INCOMING "/claim"

void target_say(const struct target *target, const char *format, ...)
{
    char text[2 * RPC_TEXT_SIZE];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    command_say(target->command, "%s: %s", target->ssh.destination, text);
}

static enum fly_status failed(const struct target *target, int code, const char *what,
                              struct fly_error *error)
{
    return code == SSH_FAILED
               ? fly_error_set(error, FLY_UNAVAILABLE, "the connection to %s ended during %s",
                               target->ssh.destination, what)
               : fly_error_set(error, FLY_INTERNAL, "%s failed on %s: see above", what,
                               target->ssh.destination);
}

/* Reports each line of output. The script's $1 is the claim. */
static int run_aloud(struct target *target, const char *script)
{
    struct ssh_job job = {.pid = 0};
    char line[SSH_LINE_SIZE];

    if (ssh_start(&target->ssh, script, (const char *const[]){target->claim, NULL}, &job)) {
        while (ssh_read_line(&job, line)) {
            target_say(target, "%s", line);
        }
    }
    return ssh_finish(&job);
}

static bool send_file(struct ssh_job *job, FILE *in, const struct release_file *file)
{
    char what[RELEASE_NAME_SIZE + 16];
    char block[1 << 16];
    uint64_t done = 0;
    bool sent = true;

    (void)snprintf(what, sizeof what, "uploading %s", file->name);
    while (sent && !feof(in) && !ferror(in) && !session_interrupted()) {
        const size_t got = fread(block, 1, sizeof block, in);
        sent = ssh_write(job, block, got);
        done += got;
        progress_transfer(what, done, file->size);
    }
    progress_end();
    return sent;
}

/* A file that is already there is not sent again. */
static enum fly_status upload_file(struct target *target, const struct release_file *file,
                                   struct fly_error *error)
{
    static const char script[] =
        "set -e; file=" TARGET_INCOMING "/$1; sum=$2; mkdir -p \"${file%/*}\"; "
        "intact() { echo \"$sum  $1\" | sha256sum --check --status 2>/dev/null; }; "
        "if intact \"$file\"; then echo present; exit; fi; echo missing; "
        "trap 'rm -f \"$file.part\"' EXIT; cat >\"$file.part\"; "
        "intact \"$file.part\" || { echo \"$1 arrived incomplete\" >&2; exit 1; }; "
        "chmod \"$3\" \"$file.part\"; mv \"$file.part\" \"$file\"";
    const bool runs = strncmp(file->name, "flyrpc-linux-", strlen("flyrpc-linux-")) == 0;
    char path[RELEASE_PATH_SIZE + RELEASE_NAME_SIZE];
    char line[SSH_LINE_SIZE];
    struct ssh_job job = {.pid = 0};

    (void)snprintf(path, sizeof path, "%s/%s", target->release->directory, file->name);
    FILE *in = fopen(path, "re");
    if (in == NULL) {
        return fly_error_set(error, FLY_NOT_FOUND, "cannot read %.200s: %s", path, strerror(errno));
    }
    target->has_uploads = true;
    if (ssh_start(&target->ssh, script,
                  (const char *const[]){file->name, file->sha256, runs ? "755" : "644", NULL},
                  &job) &&
        ssh_read_line(&job, line) && strcmp(line, "missing") == 0) {
        (void)send_file(&job, in, file);
    }
    (void)fclose(in);
    const int code = ssh_finish(&job);
    return code == 0 ? FLY_OK : failed(target, code, "the upload", error);
}

/* Two upgrades could restart two nodes at once, so the later one stops the earlier one. A lock
 * would outlive a computer that lost its network. An installer that runs may yet roll back, so the
 * machine's version counts only after it has ended. */
static enum fly_status claim_machine(struct target *target, struct fly_error *error)
{
    static const char script[] =
        "set -e; mkdir -p " TARGET_INCOMING "; echo \"$1\" >" CLAIM_FILE "; "
        "exec 9<" TARGET_INCOMING "; "
        "flock -n 9 || { echo waiting for an earlier installation; flock 9; }";

    target->has_uploads = true;
    const int code = run_aloud(target, script);
    return code == 0 ? FLY_OK : failed(target, code, "the upload", error);
}

enum fly_status target_open(struct target *target, struct fly_error *error)
{
    target_say(target, "connecting");
    if (ssh_open(&target->ssh, error) != FLY_OK) {
        return error->status;
    }
    if (release_fits(target->release, target->ssh.arch, error) != FLY_OK) {
        return fly_error_wrap(error, "%s", target->ssh.destination);
    }
    if (target->claim[0] != '\0' && claim_machine(target, error) != FLY_OK) {
        return error->status;
    }
    const struct release_file *client = release_client(target->release, target->ssh.arch);
    (void)snprintf(target->client, sizeof target->client, TARGET_INCOMING "/%s", client->name);
    return upload_file(target, client, error);
}

void target_close(struct target *target, bool keeps_uploads)
{
    /* The installer holds the lock while it reads the files. Another upgrade may need them too. */
    static const char script[] =
        "[ ! -e " CLAIM_FILE " ] || grep -qxF \"$1\" " CLAIM_FILE " || exit; "
        "flock -n " TARGET_INCOMING " rm -rf " TARGET_INCOMING "; "
        "rmdir /var/cache/flylight 2>/dev/null";

    if (target->has_uploads && !keeps_uploads) {
        (void)ssh_run(&target->ssh, script, (const char *const[]){target->claim, NULL}, NULL, NULL);
    }
    ssh_close(&target->ssh);
    json_decref(target->facts);
    json_decref(target->findings.list);
    target->facts = NULL;
    target->findings.list = NULL;
    target->has_uploads = false;
}

enum fly_status target_inspect(struct target *target, const char *peer, struct fly_error *error)
{
    char line[SSH_LINE_SIZE];

    target->asked_ms = fly_clock_wall_ms();
    const int code = ssh_run(&target->ssh, "exec \"$1\" machines remote inspect \"$2\"",
                             (const char *const[]){target->client, peer, NULL}, NULL, line);
    target->answered_ms = fly_clock_wall_ms();
    json_decref(target->facts);
    target->facts = json_loads(line, 0, NULL);
    return code == 0 && json_is_object(target->facts)
               ? FLY_OK
               : failed(target, code, "the inspection", error);
}

bool target_is_member(const struct target *target)
{
    const char *ca = fly_json_text(target->facts, "ca");

    return fact_flag(target->facts, "is_node") && ca[0] != '\0' &&
           strstr(target->command->ca_pem, ca) != NULL;
}

const Fly__V1__Member *target_member(const struct target *target, const Fly__V1__MembersReply *all)
{
    const Fly__V1__Member *member = roster_find(all, fly_json_text(target->facts, "node"));

    return member != NULL && strcmp(member->id, fly_json_text(target->facts, "node_id")) == 0
               ? member
               : NULL;
}

enum fly_status target_judge(const struct target *target, struct fly_error *error)
{
    const size_t problems = target->findings.problems;

    for (size_t i = 0; i < json_array_size(target->findings.list); i++) {
        const json_t *finding = json_array_get(target->findings.list, i);
        target_say(target, "%s (%s): %s", fly_json_text(finding, "level"),
                   fly_json_text(finding, "check"), fly_json_text(finding, "cause"));
        const json_t *next = json_array_get(target->findings.list, i + 1);
        if (strcmp(fly_json_text(finding, "fix"), fly_json_text(next, "fix")) != 0) {
            target_say(target, "  fix: %s", fly_json_text(finding, "fix"));
        }
    }
    return problems == 0
               ? FLY_OK
               : fly_error_set(error, FLY_FAILED_PRECONDITION,
                               "%s has %zu problem%s, and nothing was changed",
                               target->ssh.destination, problems, problems == 1 ? "" : "s");
}

enum fly_status target_check_package(struct target *target, struct fly_error *error)
{
    enum { REFUSED = 1 };
    const struct release_file *package = release_package(target->release, target->ssh.arch);
    char line[SSH_LINE_SIZE];

    if (upload_file(target, release_installer(target->release), error) != FLY_OK ||
        upload_file(target, package, error) != FLY_OK) {
        return error->status;
    }
    const int code =
        ssh_run(&target->ssh, "exec bash " TARGET_INCOMING "/install --check \"$1\" </dev/null",
                (const char *const[]){package->name, NULL}, NULL, line);
    if (code == REFUSED) {
        findings_add(&target->findings, "apt", FINDING_PROBLEM,
                     "use Debian 12 or later, or a system that is as new, with working apt sources",
                     "apt cannot install the package: %.500s", line);
    }
    return code == 0 || code == REFUSED ? FLY_OK : failed(target, code, "the check of apt", error);
}

enum fly_status target_upload(struct target *target, struct fly_error *error)
{
    const struct release *release = target->release;
    char sums[RELEASE_FILES_MAX * 256];
    size_t used = 0;

    target_say(target, "uploading Flylight %s", release->version);
    for (size_t i = 0; i < release->count; i++) {
        if (upload_file(target, &release->files[i], error) != FLY_OK) {
            return error->status;
        }
        fly_text_append(sums, sizeof sums, &used, "%s  %s\n", release->files[i].sha256,
                        release->files[i].name);
    }
    const int code =
        ssh_run(&target->ssh, "cd " TARGET_INCOMING " && cat >sums && mv sums SHA256SUMS", NULL,
                sums, NULL);
    return code == 0 ? FLY_OK : failed(target, code, "the upload", error);
}

enum fly_status target_install(struct target *target, struct fly_error *error)
{
    enum { CLAIM_LOST = 99 };
    static const char script[] = "[ -z \"$1\" ] || grep -qsxF \"$1\" " CLAIM_FILE " || exit 99; "
                                 "exec bash " TARGET_INCOMING "/install </dev/null";
    const int code = run_aloud(target, script);

    if (code == CLAIM_LOST) {
        return fly_error_set(
            error, FLY_ABORTED,
            "a later 'flyrpc machines upgrade' has taken over %s, so this one stops",
            target->ssh.destination);
    }
    return code == 0 ? FLY_OK : failed(target, code, "the installation", error);
}

void target_show_log(struct target *target)
{
    (void)ssh_run(&target->ssh, "journalctl --no-pager --quiet -n 15 -u flynode -u flyagent >&2",
                  NULL, NULL, NULL);
}

static bool path_of(const char *node_id, char out[static SETTINGS_PATH_SIZE])
{
    char name[64];

    (void)snprintf(name, sizeof name, "ssh/%.*s", (int)strspn(node_id, "0123456789abcdef"),
                   node_id);
    return context_path(name, out);
}

void target_recall(const char *node_id, char out[static SSH_DESTINATION_SIZE])
{
    char path[SETTINGS_PATH_SIZE];
    struct fly_error error;

    if (!path_of(node_id, path) ||
        small_file_read(path, SMALL_FILE_PUBLIC, out, SSH_DESTINATION_SIZE, &error) != FLY_OK ||
        !ssh_destination_ok(out)) {
        out[0] = '\0';
    }
}

void target_remember(const struct target *target, const char *node_id)
{
    char path[SETTINGS_PATH_SIZE];
    struct fly_error error = {.text = "HOME is not set"};

    if (!path_of(node_id, path) ||
        context_write_file(path, target->ssh.destination, true, &error) != FLY_OK) {
        target_say(target, "warning: 'machines upgrade' will need this destination again: %s",
                   error.text);
    }
}
