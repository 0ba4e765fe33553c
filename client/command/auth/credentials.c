/* flyrpc credentials - registry logins, git tokens and deploy keys for the cluster's own deploys.
 */
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/app_output/shape_credential.h"
#include "client/lib/output/text.h"
#include "fly/v1/credentials.rpc.h"
#include "proto/base/check.h"
#include "proto/base/small_file.h"
#include "proto/base/time.h"
#include "proto/model/credential_target.h"

enum { KEY_USER = 0x200, KEY_FILE, KEY_NEW, KEY_HOST, KEY_NO_VERIFY, KEY_ALL, KEY_SUBJECT };

/* --- set --- */

struct set_input {
    Fly__V1__SetCredentialRequest request;
    const char *key_file;
    char secret[CREDENTIAL_SECRET_MAX + 4]; /* with room to notice a longer one */
};

static void take_set(int key, const char *value, void *user)
{
    struct set_input *in = user;

    if (value != NULL && value[0] == '\0') { /* an unset variable must not turn a check off */
        command_usage("the value of an option is empty");
    }
    in->request.user = key == KEY_USER ? (char *)(uintptr_t)value : in->request.user;
    in->request.host_key = key == KEY_HOST ? (char *)(uintptr_t)value : in->request.host_key;
    in->key_file = key == KEY_FILE ? value : in->key_file;
    in->request.new_key = in->request.new_key || key == KEY_NEW;
    in->request.skip_verification = in->request.skip_verification || key == KEY_NO_VERIFY;
}

/* A terminal gives one line, which is not shown. */
static void read_secret(struct set_input *in, const char *prompt)
{
    struct termios shown;
    const bool asks = prompt != NULL && tcgetattr(STDIN_FILENO, &shown) == 0;
    size_t size = 0;

    if (asks) {
        struct termios hidden = shown;
        hidden.c_lflag = (hidden.c_lflag & ~(tcflag_t)ECHO) | ECHONL;
        (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
        (void)fputs(prompt, stderr);
        size = fgets(in->secret, sizeof in->secret, stdin) != NULL ? strlen(in->secret) : 0;
        (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &shown);
    } else {
        size = fread(in->secret, 1, sizeof in->secret - 1, stdin);
    }
    if (session_interrupted()) {
        _exit(EXIT_INTERRUPTED);
    }
    if (size == sizeof in->secret - 1 || memchr(in->secret, '\0', size) != NULL) {
        command_usage("the secret must be text of at most %d KiB", CREDENTIAL_SECRET_MAX >> 10);
    }
    while (size > 0 && (in->secret[size - 1] == '\n' || in->secret[size - 1] == '\r')) {
        size--;
    }
    in->secret[size] = '\0';
    if (size == 0) {
        command_usage("the secret is empty: pipe it into the command, or type it on a terminal");
    }
}

static void check_request(const Fly__V1__SetCredentialRequest *request)
{
    struct credential_target target;
    struct fly_error error;

    if (credential_request_check(request, &target, &error) != FLY_OK) {
        command_usage("%s", error.text);
    }
}

static void complete_request(struct set_input *in)
{
    struct credential_target target;
    struct fly_error error;

    if (credential_target_parse(in->request.target, &target, &error) != FLY_OK) {
        command_usage("%s", error.text);
    }
    if (target.kind != CREDENTIAL_DEPLOY_KEY) {
        if (in->key_file != NULL) {
            command_usage("--key-file applies only to an SSH address");
        }
        if (target.kind == CREDENTIAL_REGISTRY && in->request.user[0] == '\0') {
            command_usage("a registry needs --user; for a git host, begin the target with "
                          "https:// or git@");
        }
        in->request.secret = in->request.target; /* the options are checked before the prompt */
        check_request(&in->request);
        read_secret(in, target.kind == CREDENTIAL_REGISTRY ? "Password or token: " : "Token: ");
    } else if (in->key_file != NULL && strcmp(in->key_file, "-") == 0) {
        read_secret(in, NULL);
    } else if (in->key_file != NULL && strstr(in->key_file, "PRIVATE KEY") != NULL) {
        command_usage("--key-file takes the name of a file, or - for stdin");
    } else if (in->key_file != NULL && small_file_read(in->key_file, SMALL_FILE_PUBLIC, in->secret,
                                                       sizeof in->secret, &error) != FLY_OK) {
        command_usage("--key-file: %s", error.text);
    }
    in->request.secret = in->secret;
    check_request(&in->request);
}

static void put_stored(const struct command *command, const Fly__V1__CredentialChange *change)
{
    const Fly__V1__Credential *c = change->credential;
    char fingerprint[CREDENTIAL_FINGERPRINT_SIZE];
    char line[CREDENTIAL_PUBLIC_KEY_MAX + 16];

    command_put_line("stored", c->target);
    (void)snprintf(line, sizeof line, "%s%s", c->verified ? "yes" : "no: ", change->note);
    command_put_line("verified", line);
    (void)snprintf(line, sizeof line, "%u key holder%s", change->copies,
                   change->copies == 1 ? "" : "s");
    command_put_line("saved on", line);
    if (!credential_key_fingerprint(c->host_key, fingerprint)) {
        return;
    }
    (void)snprintf(line, sizeof line, "%s (%.*s), pinned", fingerprint,
                   (int)strcspn(c->host_key, " "), c->host_key);
    command_put_line("host key", line);
    text_clean(c->public_key, line, sizeof line);
    (void)printf("\n%s\n", line);
    if (!c->verified) {
        (void)fflush(stdout);
        command_say(command, "add this public key to the repository as a read-only deploy key, and "
                             "repeat the command without options to verify it");
    }
}

static int set(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"user", KEY_USER, "NAME", 0, "The user name; a registry needs one", 0},
        {"key-file", KEY_FILE, "FILE", 0, "Store this private SSH key; - reads stdin", 0},
        {"new-key", KEY_NEW, NULL, 0, "Replace the stored SSH key with a new one", 0},
        {"host-key", KEY_HOST, "KEY", 0, "Pin this SSH host key or SHA256: fingerprint", 0},
        {"no-verify", KEY_NO_VERIFY, NULL, 0, "Do not try the credential on its server", 0},
        {0}};
    static struct set_input in = {.request = FLY__V1__SET_CREDENTIAL_REQUEST__INIT};
    const struct command_spec spec = {
        .name = "flyrpc credentials set",
        .args_doc = "TARGET",
        .doc = "Stores a credential for the deploys that the cluster runs for you.\v"
               "TARGET is a registry (ghcr.io), an https URL (https://github.com/acme) or an SSH "
               "address (git@github.com:acme/shop.git), and includes the paths below it. Reads the "
               "password or token from stdin or a prompt. For SSH, generates a deploy key.",
        .words_min = 1,
        .words_max = COMMAND_WORDS_MAX, /* the usual refusal would repeat a secret */
        .options = options,
        .take = take_set,
        .user = &in};
    struct command command;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command.word_count > 1) {
        command_usage("expected only a target: the secret is read from stdin or a prompt");
    }
    in.request.target = (char *)(uintptr_t)command.words[0];
    complete_request(&in);
    if (command_connect(&command, &code)) {
        if (command.timeout_given_ms == 0) { /* with several edges, a call gets half of the time */
            command.timeout_ms = (int64_t)2 * CREDENTIAL_SET_MS;
        }
        (void)command_call(&command, &rpc_credentials_set, &in.request.base, true, &reply, &code);
    }
    sodium_memzero(in.secret, sizeof in.secret);
    const Fly__V1__CredentialChange *change = (const Fly__V1__CredentialChange *)reply.message;
    if (code == EXIT_DONE && (change == NULL || change->credential == NULL)) {
        code = command_fail_text(&command, "the edge's reply has no credential");
    } else if (code == EXIT_DONE) {
        command_did(&command, "the credential for %s was stored", change->credential->target);
        command.json ? command_put_json(shape_credential_stored(reply.message))
                     : put_stored(&command, change);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

/* --- list and remove --- */

static void put_list(const Fly__V1__ListCredentialsReply *list, bool all)
{
    static const struct table_column columns[] = {{"OWNER", false},    {"TARGET", false},
                                                  {"KIND", false},     {"USER", false},
                                                  {"VERIFIED", false}, {"STORED", false}};
    struct table *table = table_create(columns + !all, FLY_ARRAY_COUNT(columns) - !all);
    char time[FLY_TIME_TEXT_SIZE];

    TABLE_RANK(table, "OWNER", "KIND", "USER", "STORED");
    table_set_content(table, "STORED", TABLE_TIMES);
    for (size_t i = 0; i < list->n_credentials; i++) {
        const Fly__V1__Credential *c = list->credentials[i];
        const char *const cells[] = {
            c->owner, c->target, shape_credential_kind(c), c->user, c->verified ? "yes" : "no",
            time};
        fly_time_format(c->changed_ms, time);
        FLY_CHECK(table_add(table, cells + !all));
    }
    table_finish(table, stdout);
}

static int list(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"all", KEY_ALL, NULL, 0, "List those of all users; needs the admin scope", 0}, {0}};
    bool all = false;
    const struct command_spec spec = {.name = "flyrpc credentials list",
                                      .doc =
                                          "Lists your stored credentials, without their secrets.",
                                      .options = options,
                                      .take = command_take_flag,
                                      .user = &all};
    Fly__V1__ListCredentialsRequest request = FLY__V1__LIST_CREDENTIALS_REQUEST__INIT;
    struct command command;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    request.all = all;
    if (command_call(&command, &rpc_credentials_list, &request.base, false, &reply, &code) ==
        FLY_OK) {
        const Fly__V1__ListCredentialsReply *found = (const void *)reply.message;
        if (command.json) {
            command_put_json_lines(shape_credentials(reply.message));
        } else if (found->n_credentials > 0) {
            put_list(found, all);
        } else {
            command_say(&command, "no credentials are stored: see 'flyrpc credentials set --help'");
        }
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

static void take_subject(int key, const char *value, void *user)
{
    (void)key;
    if (value[0] == '\0') {
        command_usage("--subject is empty");
    }
    *(const char **)user = value;
}

static int remove_credential(int argc, char **argv)
{
    static const struct argp_option options[] = {
        {"subject", KEY_SUBJECT, "USER", 0, "Remove another user's; needs the admin scope", 0},
        {0}};
    Fly__V1__RemoveCredentialRequest request = FLY__V1__REMOVE_CREDENTIAL_REQUEST__INIT;
    const char *subject = "";
    const struct command_spec spec = {
        .name = "flyrpc credentials remove",
        .args_doc = "TARGET",
        .doc = "Removes a stored credential. Apps keep running.\v"
               "The credential stays valid on its server until you revoke it there.",
        .words_min = 1,
        .words_max = 1,
        .options = options,
        .take = take_subject,
        .user = (void *)&subject};
    struct command command;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    request.target = (char *)(uintptr_t)command.words[0];
    request.owner = (char *)(uintptr_t)subject;
    if (command_call(&command, &rpc_credentials_remove, &request.base, true, &reply, &code) ==
        FLY_OK) {
        command_did(&command, "the credential for %s was removed", request.target);
        command.json ? command_put_json(shape_credential_removed(reply.message))
                     : command_put_line("removed", request.target);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

COMMAND_MAIN(command_credentials)
{
    static const struct command_entry commands[] = {
        {"set", set, "Store a registry login, git token or deploy key", "ghcr.io --user ada"},
        {"list", list, "List the stored credentials", NULL},
        {"remove", remove_credential, "Remove a credential", "ghcr.io"},
    };

    return command_dispatch("flyrpc credentials",
                            "Manages the cluster's access to private registries and repositories.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}
