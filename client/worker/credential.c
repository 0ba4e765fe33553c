#include "client/worker/credential.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/lib/output/shape.h"
#include "client/source/credentials/capture.h"
#include "client/source/credentials/private_git.h"
#include "client/source/credentials/stored.h"
#include "client/source/image/skopeo.h"
#include "client/worker/deploy_key.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

#define DEFAULT_GIT_USER "git" /* GitHub, GitLab and Gitea accept a token with any user name */

struct setting {
    const Fly__V1__SetCredentialRequest *request;
    struct credential_target target;
    Fly__V1__Credential credential;
    Fly__V1__CredentialEntry entry;
    char secret[CREDENTIAL_SECRET_MAX + 1];
    char public_key[CREDENTIAL_PUBLIC_KEY_MAX + 1];
    char host_key[CREDENTIAL_PUBLIC_KEY_MAX + 1];
    bool generated;
    char note[FLY_ERROR_TEXT_SIZE + 64];
    struct fly_error error;
    const char *hint;
};

/* --- deploy keys --- */

/* A key and a pin stay unless the user replaces them, because the server knows the key already. */
static enum fly_status complete_key(struct setting *s)
{
    const Fly__V1__SetCredentialRequest *q = s->request;
    const Fly__V1__CredentialRecord *lent = stored_lend(s->target.text);

    if (lent == NULL) {
        return fly_error_set(&s->error, FLY_ABORTED, "cannot read the stored credentials: %.200s",
                             stored_problem());
    }
    const Fly__V1__CredentialEntry *old = lent->n_entries > 0 ? lent->entries[0] : NULL;
    const bool same = old != NULL && strcmp(old->credential->target, s->target.text) == 0;
    enum fly_status status = FLY_OK;
    s->generated = q->secret[0] == '\0' && (!same || q->new_key);
    if (s->generated) {
        status = deploy_key_generate(s->secret, &s->error);
    } else if (q->secret[0] == '\0' && old != NULL) {
        (void)fly_copy_string(s->secret, sizeof s->secret, old->secret);
    }
    status = status == FLY_OK ? deploy_key_public(s->secret, s->public_key, &s->error) : status;
    const char *wanted =
        q->host_key[0] == '\0' && old != NULL ? old->credential->host_key : q->host_key;
    return status == FLY_OK ? deploy_key_find_host(&s->target, wanted, s->host_key, &s->error)
                            : status;
}

/* ssh does not read a key that has the line ends of Windows. */
static void remove_carriage_returns(char *text)
{
    for (const char *from = text; (*text = *from) != '\0'; from++) {
        text += *from != '\r';
    }
}

/* --- checks --- */

static enum fly_status leave_unverified(struct setting *s, const char *why, const char *detail)
{
    (void)snprintf(s->note, sizeof s->note, "%s%s", why, detail);
    return FLY_OK;
}

static enum fly_status refuse(struct setting *s, const char *cause)
{
    s->hint = "nothing was stored; --no-verify, or skip_verification in the API, omits this check";
    return fly_error_set(&s->error, FLY_FAILED_PRECONDITION, "%.120s: %.190s", s->target.text,
                         cause);
}

static enum fly_status check_git(struct setting *s)
{
    const bool is_key = s->target.kind == CREDENTIAL_DEPLOY_KEY;
    const char *url = credential_target_has_path(&s->target) ? s->request->target : s->target.text;
    char root[CREDENTIAL_TARGET_MAX + 2];
    struct fly_error why = {0};

    if (s->generated) {
        return leave_unverified(s, "the server does not know the new key yet", "");
    }
    if (!is_key && private_git_check(NULL, url, &why) == GIT_DONE) {
        return leave_unverified(s, "the repository is public, so its server asks for no token", "");
    }
    (void)snprintf(root, sizeof root, "%s/", s->target.text); /* git needs a path for ssh */
    const enum git_outcome outcome =
        private_git_check(&s->entry, credential_target_has_path(&s->target) ? url : root, &why);
    s->credential.verified = outcome == GIT_DONE;
    if (outcome == GIT_DONE) {
        return FLY_OK;
    }
    if (outcome == GIT_HOST_KEY) {
        (void)refuse(s, why.text);
        s->hint = "nothing was changed; --host-key, or host_key in the API, pins another key";
        return s->error.status;
    }
    if (is_key && s->request->secret[0] == '\0') { /* the user may only want to see the key */
        return leave_unverified(s, "", why.text);
    }
    return outcome == GIT_REFUSED || outcome == GIT_UNREACHABLE ||
                   credential_target_is_repository(&s->target)
               ? refuse(s, why.text)
               : leave_unverified(s, "git cannot read the target as one repository: ", why.text);
}

static enum fly_status check_registry(struct setting *s)
{
    enum { LOGIN_MS = 25000 };
    static struct capture skopeo;
    char server[CREDENTIAL_TARGET_MAX + 1];
    char user[CREDENTIAL_USER_MAX + 16];
    const char *const argv[] = {"skopeo", "login", "--authfile=auth.json", "--password-stdin", user,
                                server,   NULL};

    (void)snprintf(server, sizeof server, "%.*s", s->target.server_size, s->target.text);
    (void)snprintf(user, sizeof user, "--username=%s", s->credential.user);
    skopeo = (struct capture){.input = s->secret, .timeout_ms = LOGIN_MS};
    const int code = capture_program(argv, &skopeo);
    (void)remove("auth.json");
    s->credential.verified = code == 0;
    if (code == 0) {
        return FLY_OK;
    }
    const enum skopeo_fault fault = skopeo_classify(skopeo.errors);
    return refuse(s, code == CAPTURE_MISSING        ? "skopeo is not installed on the node"
                     : code == CAPTURE_STOPPED      ? "the registry did not answer in time"
                     : fault == SKOPEO_UNAUTHORIZED ? "the registry refused the login"
                     : fault == SKOPEO_PLAIN_HTTP   ? "the registry does not use TLS"
                     : fault == SKOPEO_RATE_LIMIT   ? "the registry's rate limit is used up"
                     : fault != SKOPEO_OTHER        ? "the node cannot reach the registry"
                     : strstr(skopeo.errors, "x509: ") != NULL
                         ? "the node does not trust the registry's certificate"
                         : "the server does not answer like a registry");
}

/* --- the job --- */

static enum fly_status prepare(struct setting *s)
{
    const Fly__V1__SetCredentialRequest *q = s->request;
    static char default_user[] = DEFAULT_GIT_USER;

    if (credential_request_check(q, &s->target, &s->error) != FLY_OK) {
        return s->error.status;
    }
    const enum credential_kind kind = s->target.kind;
    (void)fly_copy_string(s->secret, sizeof s->secret, q->secret);
    s->credential.target = s->target.text;
    s->credential.user =
        kind == CREDENTIAL_GIT_TOKEN && q->user[0] == '\0' ? default_user : q->user;
    s->credential.public_key = s->public_key;
    s->credential.host_key = s->host_key;
    s->entry.credential = &s->credential;
    s->entry.secret = s->secret;
    if (kind == CREDENTIAL_DEPLOY_KEY) {
        remove_carriage_returns(s->secret);
        if (complete_key(s) != FLY_OK) {
            return s->error.status;
        }
    }
    return q->skip_verification          ? leave_unverified(s, "the check was skipped", "")
           : kind == CREDENTIAL_REGISTRY ? check_registry(s)
                                         : check_git(s);
}

static void put_change(struct setting *s, const ProtobufCMessage *reply)
{
    Fly__V1__CredentialChange change = *(const Fly__V1__CredentialChange *)reply;

    change.note = s->note;
    const size_t size = fly__v1__credential_change__get_packed_size(&change);
    uint8_t *bytes = malloc(size + 1);
    char *hex = malloc(2 * size + 1);
    FLY_CHECK(bytes != NULL && hex != NULL);
    fly_hex_encode(bytes, fly__v1__credential_change__pack(&change, bytes), hex);
    command_put_json(json_pack("{s:s}", "change", hex));
    free(hex);
    free(bytes);
}

int worker_set_credential(const Fly__V1__SetCredentialRequest *request)
{
    static struct setting s;
    struct rpc_reply reply = {0};
    struct failure failure = {0};

    s = (struct setting){.request = request,
                         .credential = FLY__V1__CREDENTIAL__INIT,
                         .entry = FLY__V1__CREDENTIAL_ENTRY__INIT};
    const enum fly_status status = prepare(&s) == FLY_OK
                                       ? stored_put(&s.entry, &reply, &failure)
                                       : failure_set(&failure, s.error.status, s.error.text);
    if (status == FLY_OK) {
        put_change(&s, reply.message);
    } else {
        const char *hint = s.hint != NULL ? s.hint : failure.hint;
        command_put_json(json_pack("{s:{s:i,s:i,s:o,s:o?}}", "error", "status", (int)status,
                                   "reason", (int)failure.reason, "message",
                                   shape_text(failure.message), "hint",
                                   hint[0] != '\0' ? shape_text(hint) : NULL));
    }
    sodium_memzero(s.secret, sizeof s.secret);
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return status == FLY_OK ? EXIT_DONE : EXIT_ERROR;
}
