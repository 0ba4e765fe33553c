#include "client/cli/command.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/end_hook.h"
#include "client/cli/hint.h"
#include "client/cli/near_app.h"
#include "client/cli/overrides.h"
#include "client/cli/print.h"
#include "client/cli/redact.h"
#include "client/cli/source_failure.h"
#include "client/cli/vm_word.h"
#include "client/lib/config/context.h"
#include "client/lib/config/context_edges.h"
#include "client/lib/config/context_renew.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/notice.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/program.h"
#include "proto/base/time.h"
#include "proto/model/cause.h"
#include "proto/model/key.h"
#include "proto/model/vmid.h"

enum {
    /* of all answers to a command: a million VMs need no more */
    ANSWERS_MS = 60000,
    ANSWERS_BYTES = 128 << 20,
    OPTIONAL_CALL_MS = 3000,
};

/* Ten digits: a position to a centimetre, and 72.874245 stays what it was. */
#define JSON_FORM (JSON_COMPACT | JSON_REAL_PRECISION(10))

void command_did(struct command *command, const char *format, ...)
{
    char text[RPC_TEXT_SIZE];
    char clean[RPC_TEXT_SIZE];
    va_list args;

    (void)command;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    redact(text, sizeof text);
    text_clean(text, clean, sizeof clean);
    fly_program_did("%s", clean);
}

int command_end(struct command *command, int code)
{
    end_hook_run(code);
    free(command->copies);
    /* first what the person waits for, then what only we care about */
    code = fly_program_end(code);
    if (command->session.hello != NULL) {
        context_edges_learn(&command->settings, &command->session);
        context_renew(&command->settings, command->session.ca_pem);
    }
    session_fini(&command->session);
    explicit_bzero(&command->settings, sizeof command->settings);
    return code;
}

void command_say(const struct command *command, const char *format, ...)
{
    char text[2 * RPC_TEXT_SIZE];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    redact(text, sizeof text);
    const struct progress_notice notice = notice_of_text(NOTICE_LEVEL(INFO), text);
    notice_put(command->name, &notice);
}

void command_take_flag(int key, const char *value, void *user)
{
    (void)key;
    (void)value;
    *(bool *)user = true;
}

uint32_t command_number(const char *text, size_t digits)
{
    const size_t size = strlen(text);

    return size <= digits && strspn(text, "0123456789") == size ? (uint32_t)strtoul(text, NULL, 10)
                                                                : 0;
}

/* False: the settings have no expired login. */
static bool hint_new_login(const struct settings *settings, struct failure *failure)
{
    char scope[TOKEN_SCOPES_TEXT_SIZE];
    struct token_claims claims;

    if (failure->reason != FLY__V1__REASON__REASON_TOKEN_EXPIRED ||
        !token_claims_peek(settings->token, &claims) || claims.renew_s == 0) {
        return false;
    }
    token_scopes_format(claims.scopes, ',', scope);
    (void)snprintf(
        failure->hint, sizeof failure->hint,
        "your login has expired: get a code with 'sudo flyrpc users invite %s --scope %s' on "
        "a key holder, such as the cluster's first machine, which needs no login, or "
        "from an admin; then run 'flyrpc login CODE' here",
        claims.subject, scope);
    return true;
}

/* Whether another address or token could be the remedy. */
static bool concerns_settings(const struct failure *failure)
{
    return failure->status == FLY_UNAUTHENTICATED ||
           (!failure->connected &&
            (failure->status == FLY_UNAVAILABLE || failure->status == FLY_DEADLINE_EXCEEDED));
}

/* Any failure may mean the wrong cluster if variables override a login. */
static void say_sources(const struct command *command, const struct failure *failure)
{
    char text[OVERRIDES_TEXT_SIZE];

    if ((concerns_settings(failure) || overrides_describe_current(&command->settings, text)) &&
        overrides_name_sources(&command->settings, text)) {
        command_say(command, "%s", text);
    }
}

void command_warn_of_overrides(const struct command *command, const char *context)
{
    char text[OVERRIDES_TEXT_SIZE];

    if (overrides_describe(context, text)) {
        (void)fflush(stdout);
        command_say(command, "warning: %s", text);
    }
}

/* The line to type, where the edge could not know it. */
static void add_hint(const struct settings *settings, struct failure *failure)
{
    char context[CONTEXT_NAME_SIZE];
    char overrides[OVERRIDES_TEXT_SIZE];

    if (concerns_settings(failure) && settings->token[0] != '\0' &&
        overrides_describe_current(settings, overrides)) {
        (void)fly_copy_string(failure->hint, sizeof failure->hint, overrides);
    }
    if (failure->hint[0] != '\0' || hint_new_login(settings, failure)) {
        return;
    }
    context_current(context);
    if (failure->status == FLY_UNAUTHENTICATED && settings->token[0] == '\0' &&
        settings->context[0] == '\0' && context[0] != '\0') {
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "your context %s is not used when you give an address with a CA or without "
                       "TLS: set FLYRPC_TOKEN too",
                       context);
    } else if (failure->status == FLY_UNAUTHENTICATED) {
        (void)fly_copy_string(
            failure->hint, sizeof failure->hint,
            "sign in with flyrpc login INVITE (an admin creates the code with flyrpc users "
            "invite), or on a key holder: export FLYRPC_TOKEN=$(flyrpc token create --state DIR "
            "--scope regions,launch,run,read,destroy,watch)");
    } else if (!failure->connected &&
               (failure->status == FLY_UNAVAILABLE ||
                (failure->status == FLY_DEADLINE_EXCEEDED && settings->context[0] != '\0'))) {
        (void)fly_copy_string(
            failure->hint, sizeof failure->hint,
            settings->context[0] != '\0'
                ? "check that the cluster is running; if its addresses have changed, run 'flyrpc "
                  "members --addr HOST' once; for another cluster, see 'flyrpc context list'"
                : "sign in to a cluster with 'flyrpc login INVITE', or start a local one with "
                  "'flynode dev', or give an edge with --addr HOST:PORT");
    }
}

int command_fail_as(const struct command *command, const struct failure *told, int code)
{
    struct failure hinted = *told;
    const struct failure *failure = &hinted;

    hint_word_advice(&hinted);
    add_hint(&command->settings, &hinted);
    redact(hinted.message, sizeof hinted.message);
    redact(hinted.hint, sizeof hinted.hint);
    const char *message =
        failure->message[0] != '\0' ? failure->message : fly_status_name(failure->status);

    if (failure->status == FLY_UNAVAILABLE && !failure->connected) {
        const char *addr = command->settings.addr;
        const bool named = strncmp(message, addr, strlen(addr)) == 0;
        command_say(command, "no edge at %s%s%s", named ? "" : addr, named ? "" : ": ", message);
    } else {
        command_say(command, "%s", message);
    }
    say_sources(command, failure);
    if (failure->hint[0] != '\0') {
        command_say(command, "hint: %s", failure->hint);
    }
    if (command->json) {
        command_put_json(shape_error(failure));
    }
    return (code == EXIT_ERROR || code == EXIT_USAGE) &&
                   failure_cause(&hinted) == CAUSE(NEEDS_UPGRADE)
               ? EXIT_TRY_AGAIN
               : code;
}

int command_fail(const struct command *command, const struct failure *failure)
{
    int code = exit_code(failure->status, failure->reason);

    if (session_interrupted()) {
        code = EXIT_INTERRUPTED;
    } else if (failure->connected && failure->sent && code == EXIT_NO_EDGE) {
        code = EXIT_TRY_AGAIN; /* the edge was there and broke off */
    }
    return command_fail_as(command, failure, code);
}

int command_fail_text(const struct command *command, const char *message)
{
    struct failure failure = {.status = FLY_INTERNAL, .connected = true, .sent = true};

    (void)fly_copy_string(failure.message, sizeof failure.message, message);
    return command_fail(command, &failure);
}

static _Noreturn void no_memory(void)
{
    (void)fputs("flyrpc: out of memory\n", stderr);
    exit(EXIT_ERROR);
}

/* Without a newline; frees it. */
static void put_json(json_t *value)
{
    char *text = shape_dump(value, JSON_FORM | JSON_ENCODE_ANY);

    if (text == NULL) {
        no_memory();
    }
    (void)fputs(text, stdout);
    free(text);
    json_decref(value);
}

void command_put_json(json_t *value)
{
    source_failure_mark(value);
    put_json(value);
    (void)putchar('\n');
}

void command_put_json_lines(json_t *array)
{
    if (array == NULL) {
        no_memory();
    }
    for (size_t i = 0; i < json_array_size(array); i++) {
        command_put_json_element(json_incref(json_array_get(array, i)), i);
    }
    command_end_json_elements(json_array_size(array));
    json_decref(array);
}

void command_put_json_element(json_t *value, size_t index)
{
    (void)fputs(index == 0 ? "[\n  " : ",\n  ", stdout);
    put_json(value);
}

void command_end_json_elements(size_t count)
{
    (void)puts(count == 0 ? "[]" : "\n]");
}

void command_limit(struct command *command)
{
    if (command->session.limits.time_ms == 0) {
        const int64_t usual_ms =
            command->timeout_ms > ANSWERS_MS ? command->timeout_ms : ANSWERS_MS;
        session_limit(&command->session,
                      command->timeout_given_ms != 0 ? command->timeout_given_ms : usual_ms,
                      ANSWERS_BYTES);
    }
}

enum fly_status command_try(struct command *command, const struct rpc_method *method,
                            const ProtobufCMessage *request, struct rpc_reply *reply,
                            struct failure *failure)
{
    command_limit(command);
    return session_call_again(&command->session, method, request, command->timeout_ms, reply,
                              failure);
}

bool command_try_once(struct command *command, const struct rpc_method *method,
                      const ProtobufCMessage *request, struct rpc_reply *reply)
{
    const int64_t share_ms = command->timeout_ms / 4 + 1;
    struct failure failure = {0};

    command_limit(command);
    const enum fly_status status =
        session_call(&command->session, method, request,
                     share_ms < OPTIONAL_CALL_MS ? share_ms : OPTIONAL_CALL_MS, reply, &failure);
    failure_fini(&failure);
    return status == FLY_OK;
}

static bool report_connection(struct command *command, enum fly_status status,
                              struct failure *failure, int *code)
{
    if (status != FLY_OK) {
        *code = command_fail(command, failure);
    }
    failure_fini(failure);
    return status == FLY_OK;
}

bool command_connect(struct command *command, int *code)
{
    struct failure failure = {0};
    const enum fly_status status =
        session_connect(&command->session, command->timeout_ms, &failure);

    return report_connection(command, status, &failure, code);
}

bool command_requires(struct command *command, enum cluster_change change, int *code)
{
    struct failure failure = {0};
    const enum fly_status status =
        session_requires(&command->session, change, command->timeout_ms, &failure);

    return report_connection(command, status, &failure, code);
}

struct rpc_reply *command_next_page(struct rpc_reply **pages, size_t *count)
{
    struct rpc_reply *grown = realloc(*pages, (*count + 1) * sizeof *grown);

    if (grown == NULL) {
        no_memory();
    }
    *pages = grown;
    grown[*count] = (struct rpc_reply){0};
    return &grown[(*count)++];
}

void command_free_pages(struct rpc_reply *pages, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        rpc_reply_fini(&pages[i]);
    }
    free(pages);
}

/* A change whose answer was lost is neither done nor not done. */
static int doubtful_code(const struct failure *failure)
{
    return failure->sent && failure->reason == FLY__V1__REASON__REASON_NONE &&
                   (failure->status == FLY_DEADLINE_EXCEEDED || failure->status == FLY_UNAVAILABLE)
               ? EXIT_TRY_AGAIN
               : exit_code(failure->status, failure->reason);
}

static int fail_call(struct command *command, struct failure *failure, bool doubtful)
{
    command_explain_old(command, failure);
    return doubtful && !session_interrupted()
               ? command_fail_as(command, failure, doubtful_code(failure))
               : command_fail(command, failure);
}

int command_fail_doubtful(struct command *command, struct failure *failure)
{
    return fail_call(command, failure, true);
}

enum fly_status command_call(struct command *command, const struct rpc_method *method,
                             const ProtobufCMessage *request, bool doubtful,
                             struct rpc_reply *reply, int *code)
{
    struct failure failure = {0};
    enum fly_status status = command_try(command, method, request, reply, &failure);

    *code = EXIT_DONE;
    if (status != FLY_OK) {
        *code = fail_call(command, &failure, doubtful);
    }
    failure_fini(&failure);
    return status;
}

void command_put_line(const char *key, const char *value)
{
    char clean[RPC_TEXT_SIZE];

    text_clean(value != NULL && value[0] != '\0' ? value : "<none>", clean, sizeof clean);
    (void)printf("%-9s  %s\n", key, clean);
}

void command_put_note(const char *name, const char *note)
{
    char line[RPC_TEXT_SIZE];
    char clean[RPC_TEXT_SIZE];

    (void)snprintf(line, sizeof line, "%s: %s", name, note);
    text_clean(line, clean, sizeof clean);
    (void)puts(clean);
}

void command_age_text(uint64_t age_ms, char out[static COMMAND_AGE_TEXT])
{
    uint64_t s = age_ms / 1000;

    if (age_ms >= INT64_MAX) {
        (void)snprintf(out, COMMAND_AGE_TEXT, "ever");
    } else {
        (void)snprintf(out, COMMAND_AGE_TEXT, "%llu %s",
                       (unsigned long long)(s < 120      ? s
                                            : s < 7200   ? s / 60
                                            : s < 172800 ? s / 3600
                                                         : s / 86400),
                       s < 120      ? "s"
                       : s < 7200   ? "min"
                       : s < 172800 ? "h"
                                    : "d");
    }
}

const char *command_place(const struct command *command, const Fly__V1__Vm *vm)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789-.:/";
    const struct choices *edges = &command->session.choices;
    const char *url = vm->url;

    /* nothing else from a server gets into a browser's line */
    if (strncmp(url, "http", 4) != 0 || url[strspn(url, letters)] != '\0') {
        return NULL;
    }
    /* everybody's localhost is his own */
    bool here = edges->count > 0 && address_is_here(choices_url(edges));
    return here || strstr(url, ".localhost") == NULL ? url : NULL;
}

const char *command_time_text(int64_t ms, char out[static MOMENT_TEXT_SIZE])
{
    if (text_terminal_width(stdout) != SIZE_MAX) {
        return moment_text(ms + MOMENT_DRIFT_MS, fly_clock_wall_ms(), MOMENT_EXACT, out);
    }
    fly_time_format(ms, out);
    return out;
}

/* Who has the VM, on which terms, and for which time. */
static void put_holding(const Fly__V1__Vm *vm)
{
    const bool lives = vm->state != FLY__V1__VM_STATE__VM_STATE_DESTROYED;
    char time[MOMENT_TEXT_SIZE];
    char words[RPC_TEXT_SIZE];

    if (vm->devices[0] != '\0') {
        command_put_line("devices", vm->devices);
    }
    command_put_line("owner", vm->subject);
    if (vm->reserved && lives) {
        (void)snprintf(words, sizeof words, "%s%s",
                       vm->whole_machine ? "the whole machine" : "a part of the machine",
                       vm->held          ? ", while a command runs"
                       : vm->maintenance ? ", for a maintenance"
                                         : "");
        command_put_line("reserves", words);
    }
    if (vm->guests[0] != '\0') {
        command_put_line("guests", vm->guests);
    }
    if (vm->offered_to[0] != '\0') {
        command_put_line("offered to", vm->offered_to);
    }
    command_put_line("created", vm->created_at_ms != 0 ? command_time_text(vm->created_at_ms, time)
                                                       : "unknown");
    if (vm->starts_at_ms != 0) {
        command_put_line(vm->missed ? "missed" : "booked for",
                         command_time_text(vm->starts_at_ms, time));
    }
    if (holding_end_ms(vm) != 0) {
        command_put_line("ends", command_time_text(holding_end_ms(vm), time));
    }
    if (vm->former_end_at_ms != 0 || vm->formerly_endless) {
        (void)snprintf(
            words, sizeof words, "%s; it seemed idle, and 'extend --restore' undoes that",
            vm->formerly_endless ? "none" : command_time_text(vm->former_end_at_ms, time));
        command_put_line("former end", words);
    }
    if (vm->revoked_by[0] != '\0' && lives) {
        (void)snprintf(words, sizeof words,
                       "by %s; the machine stays taken until the command has stopped",
                       vm->revoked_by);
        command_put_line("revoked", words);
    }
    if (vm->destroyed_at_ms != 0) {
        command_put_line("destroyed", command_time_text(vm->destroyed_at_ms, time));
    }
    if (vm->end_reason[0] != '\0') {
        (void)snprintf(words, sizeof words, "by %s: %s", vm->revoked_by, vm->end_reason);
        command_put_line("ended", words);
    }
    if (vm->replaced_by[0] != '\0') {
        (void)snprintf(words, sizeof words, "by %s, in a drain", vm->replaced_by);
        command_put_line("replaced", words);
    }
}

void command_put_vm(const struct command *command, const Fly__V1__Vm *vm)
{
    char size[COMMAND_SIZE_TEXT];
    char key[FLY_KEY_TEXT_SIZE] = "";
    char state[SHAPE_VM_WORDS_SIZE];
    char url[RUNNING_URL_SIZE];
    const struct running running = running_of_vm(vm);

    shape_vm_words(&running, state);
    command_size_text(vm->cores, vm->memory_bytes, RESERVATION_OF(vm), size);
    command_put_line("id", vm->id);
    command_put_line("name", vm->name);
    command_put_line("machine", vm->machine);
    command_put_line("region", vm->region);
    command_put_line("size", size);
    command_put_line("state", state);
    if (running_url(vm, url)) {
        command_put_line("url", url);
    }
    if (command_place(command, vm) != NULL) {
        command_put_line("by name", command_place(command, vm));
    } else if (vm->url_lack[0] != '\0') {
        command_put_line("by name", vm->url_lack);
    }
    if (vm->labels[0] != '\0') {
        command_put_line("labels", vm->labels);
    }
    if (vm->where[0] != '\0') {
        command_put_line("where", vm->where);
    }
    if (vm->machine_address[0] != '\0' && vm->workload.len == 0) {
        command_put_line("address", vm->machine_address);
    }
    put_holding(vm);
    if (vm->key.len == FLY_KEY_SIZE) {
        fly_hex_encode(vm->key.data, FLY_KEY_SIZE, key);
    }
    command_put_line("key", key);
}

int command_show_vm(const struct command *command, const Fly__V1__Vm *vm)
{
    if (vm == NULL || vm->id == NULL || vm->id[0] == '\0') {
        return command_fail_text(command, "the edge reported success but returned no VM");
    }
    if (command->json) {
        command_put_json(shape_vm(vm));
    } else {
        command_put_vm(command, vm);
        if (vm->want == FLY__V1__VM_WANT__VM_WANT_NONE) {
            command_put_line("runs", "nothing: the VM only reserves cores and memory");
        }
    }
    return EXIT_DONE;
}

void command_explain_old(const struct command *command, struct failure *failure)
{
    const Fly__V1__HelloReply *hello = command->session.hello;

    if (failure->status == FLY_UNIMPLEMENTED && failure->refusal == NULL && hello != NULL) {
        failure->cause = CAUSE(NEEDS_UPGRADE);
        (void)snprintf(failure->message, sizeof failure->message,
                       "the edge %.64s runs Flylight %.32s, which does not support this request",
                       hello->node, hello->version);
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "upgrade the edge, or select a newer edge with --addr");
    }
}

void command_explain_no_app(struct command *command, struct failure *failure)
{
    const char *word = command->words[0];

    if (command->takes_app && !command->nameless && strncmp(word, "vm/", 3) != 0) {
        (void)snprintf(failure->message, sizeof failure->message, "no app%s has the name '%.63s'",
                       command->names_app ? "" : " or VM", word);
        (void)fly_copy_string(failure->hint, sizeof failure->hint,
                              command->names_app ? "see 'flyrpc apps'"
                                                 : "see 'flyrpc apps' and 'flyrpc list'");
        near_app_hint(command, word, failure);
    }
}

int command_fail_vm(struct command *command, struct failure *failure, bool doubtful)
{
    command_explain_old(command, failure);
    if (failure->status == FLY_NOT_FOUND && failure->reason == FLY__V1__REASON__REASON_NOT_FOUND &&
        command->word_count > 0) { /* and not what was in it */
        (void)snprintf(failure->message, sizeof failure->message, "no VM has the id%s '%.63s'",
                       command->nameless ? "" : " or the name", command->words[0]);
        if (command->nameless) {
            (void)fly_copy_string(failure->hint, sizeof failure->hint,
                                  "finding a VM by name requires a token with scope read");
        }
        if (!command->found_vm &&
            (failure->refusal == NULL || failure->refusal->replaced_by[0] == '\0')) {
            command_explain_no_app(command, failure);
        }
    }
    return doubtful && !session_interrupted()
               ? command_fail_as(command, failure, doubtful_code(failure))
               : command_fail(command, failure);
}
