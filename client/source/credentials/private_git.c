#include "client/source/credentials/private_git.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/advice.h"
#include "client/lib/scratch.h"
#include "client/source/credentials/capture.h"
#include "client/source/credentials/stored.h"
#include "proto/base/check.h"
#include "proto/base/text.h"
#include "proto/model/credential_target.h"

/* Like the VM that clones a public repository, git gets 512 MiB of memory. A file may have 2 GiB.
 */
#define LIMITS "ulimit -d 524288; ulimit -f 4194304; exec \"$@\""
#define SSH_OPTIONS                                                                                \
    "-F /dev/null -o BatchMode=yes -o IdentitiesOnly=yes -o IdentityAgent=none "                   \
    "-o PreferredAuthentications=publickey -o StrictHostKeyChecking=yes -o HostKeyAlias=pinned "   \
    "-o GlobalKnownHostsFile=/dev/null -o CheckHostIP=no -o UpdateHostKeys=no "                    \
    "-o ConnectTimeout=15 -o ServerAliveInterval=20 -o LogLevel=ERROR"
#define NO_GIT "git is not installed on the node"
#define REDIRECT "returned error: 30"

enum { ANSWER_MS = 20000, WORDS_MAX = 32, OPTION_SIZE = 1024, NOT_FOUND_BY_SHELL = 127 };

static struct capture git;
static bool lacks_git;
static struct fly_error last; /* of a stored credential; FLY_OK: none was tried */

/* --- one run of git --- */

/* `words` follow git's own options. `entry` may be NULL. */
static int run(const Fly__V1__CredentialEntry *entry, const char *const *words)
{
    static const char *const settings[] = {"http.followRedirects=false", "http.lowSpeedLimit=1",
                                           "http.lowSpeedTime=120", "pack.threads=1",
                                           "ssh.variant=ssh"};
    const char *argv[WORDS_MAX] = {"sh", "-c", LIMITS, "sh", "git"};
    struct credential_target target = {.kind = CREDENTIAL_GIT_TOKEN};
    struct secret_file secret = {.fd = -1};
    struct secret_file hosts = {.fd = -1};
    char access[OPTION_SIZE] = "credential.helper=";
    size_t count = 5;

    if (entry != NULL &&
        credential_target_parse(entry->credential->target, &target, NULL) != FLY_OK) {
        return 1;
    }
    if (target.kind == CREDENTIAL_DEPLOY_KEY && entry != NULL) {
        secret_file_open(&secret, "%s\n", entry->secret);
        secret_file_open(&hosts, "pinned %s\n", entry->credential->host_key);
        (void)snprintf(access, sizeof access,
                       "core.sshCommand=ssh " SSH_OPTIONS " -i %s -o UserKnownHostsFile=%s",
                       secret.path, hosts.path);
    } else if (entry != NULL) { /* only for that server: git would also ask on a proxy's behalf */
        secret_file_open(&secret, "username=%s\npassword=%s\n", entry->credential->user,
                         entry->secret);
        (void)snprintf(access, sizeof access,
                       "credential.%.*s.helper=!f() { test \"$1\" != get || cat %s; }; f",
                       target.server_size, target.text, secret.path);
    }
    for (size_t i = 0; i <= FLY_ARRAY_COUNT(settings); i++) {
        argv[count++] = "-c";
        argv[count++] = i < FLY_ARRAY_COUNT(settings) ? settings[i] : access;
    }
    for (; *words != NULL; words++) {
        argv[count++] = *words;
    }
    FLY_CHECK(count < WORDS_MAX &&
              setenv("GIT_ALLOW_PROTOCOL", target.kind == CREDENTIAL_DEPLOY_KEY ? "ssh" : "https",
                     1) == 0);
    const int code = capture_program(argv, &git);
    secret_file_close(&secret);
    secret_file_close(&hosts);
    capture_scrub(git.errors, entry != NULL ? entry->secret : "");
    return code;
}

static enum git_outcome classify(const char *errors)
{
    static const struct {
        const char *text;
        enum git_outcome outcome;
    } signs[] = {
        {"Host key verification failed", GIT_HOST_KEY},
        {"no matching host key", GIT_HOST_KEY},
        {"Authentication failed for", GIT_REFUSED},
        {"could not read Username", GIT_REFUSED},
        {"Permission denied (", GIT_REFUSED},
        {"returned error: 401", GIT_REFUSED},
        {"returned error: 5", GIT_UNREACHABLE},
        {"returned error: ", GIT_FAILED},
        {"unable to access", GIT_UNREACHABLE},
        {"ssh: ", GIT_UNREACHABLE},
        {"Connection ", GIT_UNREACHABLE},
    };

    for (size_t i = 0; i < FLY_ARRAY_COUNT(signs); i++) {
        if (strstr(errors, signs[i].text) != NULL) {
            return signs[i].outcome;
        }
    }
    return GIT_FAILED;
}

/* The first line that git or ssh has written itself. The server's own lines may hold anything. */
static void describe(char *errors, char *out, size_t max)
{
    char *rest = NULL;
    const char *line = strtok_r(errors, "\r\n", &rest);

    while (line != NULL &&
           (strncmp(line, "remote:", 7) == 0 || strncmp(line, "warning:", 8) == 0)) {
        line = strtok_r(NULL, "\r\n", &rest);
    }
    line = line == NULL ? "git failed" : strncmp(line, "fatal: ", 7) == 0 ? line + 7 : line;
    const char *after_url = strncmp(line, "unable to access", 16) == 0 ? strstr(line, "': ") : NULL;
    fly_text_copy(after_url != NULL ? after_url + 3 : line, out, max, FLY_TEXT_LINE);
}

static enum git_outcome judge(int code, struct fly_error *error)
{
    enum { CAUSE_SIZE = 140 };
    char cause[CAUSE_SIZE];

    if (code == 0) {
        return GIT_DONE;
    }
    if (code == CAPTURE_STOPPED || code == CAPTURE_MISSING || code == NOT_FOUND_BY_SHELL) {
        lacks_git = code != CAPTURE_STOPPED;
        (void)fly_error_set(error, FLY_UNAVAILABLE, "%s",
                            code == CAPTURE_STOPPED ? "the server did not answer in time" : NO_GIT);
        return GIT_UNREACHABLE;
    }
    const enum git_outcome outcome = classify(git.errors);
    const bool redirects = strstr(git.errors, REDIRECT) != NULL;
    describe(git.errors, cause, sizeof cause);
    (void)fly_error_set(error, FLY_FAILED_PRECONDITION, "%s",
                        outcome == GIT_HOST_KEY  ? "the server does not have the pinned host key"
                        : outcome == GIT_REFUSED ? "the server refused the credential"
                        : redirects ? "the server redirects to another URL, where no credential "
                                      "is sent: use that URL"
                                    : cause);
    return redirects ? GIT_ANONYMOUS : outcome;
}

/* `words` has a free place at `at` for the URL. GitLab redirects a URL that lacks ".git". */
static enum git_outcome contact(const Fly__V1__CredentialEntry *entry, const char *url,
                                const char **words, size_t at, struct fly_error *error)
{
    struct credential_target address;
    char longer[CREDENTIAL_TARGET_MAX + sizeof ".git"];

    words[at] = url;
    enum git_outcome outcome = judge(run(entry, words), error);
    if (outcome == GIT_ANONYMOUS && credential_target_parse(url, &address, NULL) == FLY_OK &&
        credential_target_has_path(&address) && !credential_target_is_repository(&address)) {
        struct fly_error second;
        (void)snprintf(longer, sizeof longer, "%s.git", address.text);
        words[at] = longer;
        const enum git_outcome again = judge(run(entry, words), &second);
        *error = again == GIT_REFUSED ? second : *error;
        outcome = again == GIT_DONE || again == GIT_REFUSED ? again : outcome;
    }
    words[at] = NULL;
    return outcome;
}

static enum git_outcome list_ref(const Fly__V1__CredentialEntry *entry, const char *url,
                                 const char *ref, struct fly_error *error)
{
    const char *words[] = {"ls-remote", "--", NULL, ref, NULL};

    git = (struct capture){.timeout_ms = ANSWER_MS};
    return contact(entry, url, words, 2, error);
}

enum git_outcome private_git_check(const Fly__V1__CredentialEntry *entry, const char *url,
                                   struct fly_error *error)
{
    return list_ref(entry, url, "HEAD", error);
}

const char *private_git_find_branch(const char *listing, const char *branch)
{
    static const char heads[] = "\trefs/heads/";

    for (const char *line = listing; *line != '\0'; line += strspn(line, "\n")) {
        const char *ref = line + strcspn(line, "\t\n");
        if (strncmp(ref, heads, strlen(heads)) == 0 &&
            strncmp(ref + strlen(heads), branch, strlen(branch)) == 0 &&
            ref[strlen(heads) + strlen(branch)] == '\n') {
            return line;
        }
        line = strchrnul(line, '\n');
    }
    return NULL;
}

/* --- with a stored credential --- */

/* NULL: there is none, and `outcome` says whether the repository may be public. */
static const Fly__V1__CredentialEntry *borrow(const char *url, enum git_outcome *outcome)
{
    const Fly__V1__CredentialRecord *lent = stored_lend(url);

    last = (struct fly_error){0};
    *outcome = strncmp(url, "https://", strlen("https://")) == 0 ? GIT_ANONYMOUS : GIT_REFUSED;
    return lent != NULL && lent->n_entries > 0 ? lent->entries[0] : NULL;
}

/* A node without git can still have a VM clone a public repository. */
static enum git_outcome conclude(const Fly__V1__CredentialEntry *entry, enum git_outcome outcome)
{
    const Fly__V1__Credential *c = entry->credential;
    const struct fly_error cause = last;
    const bool is_key = c->public_key[0] != '\0';

    if (outcome == GIT_DONE) {
        last = (struct fly_error){0};
    } else if (outcome == GIT_HOST_KEY) {
        char words[FLY_ERROR_TEXT_SIZE];
        (void)snprintf(words, sizeof words, "%.150s --host-key KEY", c->target);
        (void)fly_error_set(&last, cause.status, "%.60s: to trust its new key, use %.200s",
                            cause.text, ADVISE_ACTION_ON(ADVICE_SET_CREDENTIAL, words));
    } else if (outcome == GIT_REFUSED || outcome == GIT_FAILED) {
        (void)fly_error_set(&last, cause.status, "%.140s: %.145s %s", cause.text,
                            ADVISE_ACTION_ON(ADVICE_SET_CREDENTIAL, c->target),
                            is_key ? "shows the key to allow" : "replaces the token");
    }
    return !is_key && lacks_git && outcome != GIT_DONE ? GIT_ANONYMOUS : outcome;
}

static size_t size_without_suffix(const struct credential_target *target)
{
    const size_t size = strlen(target->text);
    const size_t suffix = strlen(".git");

    return size > suffix && strcmp(target->text + size - suffix, ".git") == 0 ? size - suffix
                                                                              : size;
}

bool private_git_has_own_credential(const char *url)
{
    enum git_outcome ignored = GIT_FAILED;
    const Fly__V1__CredentialEntry *entry = borrow(url, &ignored);
    struct credential_target stored;
    struct credential_target address;

    return entry != NULL &&
           credential_target_parse(entry->credential->target, &stored, NULL) == FLY_OK &&
           credential_target_parse(url, &address, NULL) == FLY_OK &&
           credential_target_covers(&stored, &address) &&
           size_without_suffix(&stored) == size_without_suffix(&address);
}

enum git_outcome private_git_head(const char *url, const char *branch, char *out, size_t max)
{
    enum git_outcome outcome = GIT_FAILED;
    const Fly__V1__CredentialEntry *entry = borrow(url, &outcome);
    char ref[OPTION_SIZE];

    if (entry == NULL) {
        return outcome;
    }
    (void)snprintf(ref, sizeof ref, "refs/heads/%s", branch);
    outcome = list_ref(entry, url, ref, &last);
    const char *line = private_git_find_branch(git.text, branch);
    if (outcome == GIT_DONE && line == NULL) {
        private_git_note_no_branch();
        return GIT_FAILED;
    }
    (void)snprintf(out, max, "%s", line != NULL ? line : "");
    return conclude(entry, outcome);
}

/* git checks nothing out, so no file of the repository can influence it. */
static enum git_outcome export_head(const char *clone, int archive, char head[static GIT_HEAD_SIZE])
{
    /* as in a checkout, the repository's attributes omit and rewrite no file */
    static const char script[] =
        "mkdir -p \"$1/info\" && echo '* -export-ignore -export-subst' >\"$1/info/attributes\" && "
        "git --git-dir=\"$1\" archive --prefix=code/ HEAD";
    const char *const export[] = {"sh", "-c", LIMITS, "sh", "sh", "-c", script, "sh", clone, NULL};
    static const char description[] = "cd \"$1\" && " GIT_HEAD_DESCRIBE;
    const char *const log[] = {"sh", "-c",        LIMITS, "sh",  "sh",
                               "-c", description, "sh",   clone, NULL};

    git = (struct capture){.output = archive};
    int code = capture_program(export, &git);
    if (code == 0) {
        git = (struct capture){0};
        code = capture_program(log, &git);
        (void)snprintf(head, GIT_HEAD_SIZE, "%s", git.text);
    }
    return judge(code, &last) == GIT_DONE ? GIT_DONE : GIT_FAILED;
}

static enum git_outcome fetch_branch(const Fly__V1__CredentialEntry *entry,
                                     const struct git_wanted *wanted, const char *clone)
{
    char option[OPTION_SIZE];
    const char *words[] = {"clone", "--quiet", "--bare", "--depth=1", option,
                           "--",    NULL,      clone,    NULL};

    (void)snprintf(option, sizeof option, "--%s%s",
                   wanted->branch != NULL ? "branch=" : "single-branch",
                   wanted->branch != NULL ? wanted->branch : "");
    return contact(entry, wanted->url, words, 6, &last);
}

/* An old server sends a commit only as part of a branch's history. */
static enum git_outcome fetch_commit(const Fly__V1__CredentialEntry *entry,
                                     const struct git_wanted *wanted, const char *clone)
{
    const char *const create[] = {"init", "--quiet", "--bare", clone, NULL};
    const char *one[] = {"-C", clone, "fetch",        "--quiet", "--depth=1",
                         "--", NULL,  wanted->commit, NULL};
    const char *all[] = {
        "-C", clone, "fetch", "--quiet", "--tags", "--", NULL, "refs/heads/*:refs/heads/*", NULL};
    enum git_outcome outcome = judge(run(NULL, create), &last);

    outcome = outcome == GIT_DONE ? contact(entry, wanted->url, one, 6, &last) : outcome;
    return outcome == GIT_FAILED ? contact(entry, wanted->url, all, 6, &last) : outcome;
}

/* The server has accepted the credential by now, so a failure must not blame it. */
static enum git_outcome choose_commit(const char *clone, const char *commit)
{
    const char *const choose[] = {"-C", clone, "update-ref", "HEAD", commit, NULL};

    if (run(NULL, choose) == 0) {
        return GIT_DONE;
    }
    (void)fly_error_set(&last, FLY_FAILED_PRECONDITION,
                        "it lacks the commit %.12s: push that commit", commit);
    return GIT_FAILED;
}

/* Whether the server takes the credential, and has neither a branch nor a tag of that name. */
static bool lacks_branch(const Fly__V1__CredentialEntry *entry, const struct git_wanted *wanted)
{
    struct fly_error ignored = {0};

    return wanted->branch != NULL && wanted->branch[0] != '\0' &&
           list_ref(entry, wanted->url, wanted->branch, &ignored) == GIT_DONE &&
           strstr(git.text, "\trefs/") == NULL;
}

enum git_outcome private_git_archive(const struct git_wanted *wanted, int archive,
                                     char head[static GIT_HEAD_SIZE])
{
    enum git_outcome outcome = GIT_FAILED;
    const Fly__V1__CredentialEntry *entry = borrow(wanted->url, &outcome);
    char clone[SCRATCH_PATH_SIZE];

    if (entry == NULL) {
        return outcome;
    }
    if (!scratch_folder(clone)) {
        (void)fly_error_set(&last, FLY_UNAVAILABLE, "the node cannot create a temporary directory");
        return GIT_FAILED;
    }
    git = (struct capture){0};
    outcome = (wanted->commit != NULL ? fetch_commit : fetch_branch)(entry, wanted, clone);
    if (outcome == GIT_FAILED && wanted->commit == NULL && lacks_branch(entry, wanted)) {
        private_git_note_no_branch();
    } else {
        outcome = conclude(entry, outcome);
    }
    if (outcome == GIT_DONE && wanted->commit != NULL) {
        outcome = choose_commit(clone, wanted->commit);
    }
    outcome = outcome == GIT_DONE ? export_head(clone, archive, head) : outcome;
    scratch_remove(clone);
    return outcome;
}

void private_git_note_missing(void)
{
    lacks_git = true;
    (void)fly_error_set(&last, FLY_UNAVAILABLE, NO_GIT);
}

void private_git_note_no_branch(void)
{
    (void)fly_error_set(&last, FLY_NOT_FOUND, "the repository has no such branch");
}

const char *private_git_advice(const char *url)
{
    enum { URL_SHOWN_MAX = 80 };
    static char advice[FLY_ERROR_TEXT_SIZE];
    const bool https = strncmp(url, "https://", strlen("https://")) == 0;

    if (last.status != FLY_OK) {
        return last.text;
    }
    if (stored_problem()[0] != '\0') {
        (void)snprintf(advice, sizeof advice, "the stored credentials are unavailable: %.200s",
                       stored_problem());
    } else {
        (void)snprintf(
            advice, sizeof advice, "%s with %.120s",
            https ? "check the URL; if it is private, store a token"
                  : "the cluster needs a deploy key: create one",
            ADVISE_ACTION_ON(ADVICE_SET_CREDENTIAL, strlen(url) <= URL_SHOWN_MAX ? url : "URL"));
    }
    return advice;
}
