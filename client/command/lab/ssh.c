/* flyrpc ssh - runs OpenSSH to the caller's reservation, for as long as that lasts. */
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "client/cli/dispatch.h"
#include "client/cli/reread_token.h"
#include "client/cli/vm_word.h"
#include "client/command/lab/held_env.h"
#include "client/command/lab/row_address.h"
#include "client/command/lab/ssh_child.h"
#include "client/command/lab/ssh_link.h"
#include "client/command/lab/ssh_remote.h"
#include "client/command/lab/ssh_settings.h"
#include "client/command/reserve/hold_variables.h"
#include "client/lib/output/holding.h"
#include "fly/v1/edge.rpc.h"
#include "proto/auth/token_chain.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/guests.h"

enum { PASSED_MAX = 128, ASK_EVERY_MS = 2000, ASK_SOONEST_MS = 200, ASK_MS = 5000 };

struct ssh_command {
    struct command command;
    const char *argv[PASSED_MAX + 16];
    size_t count;
    const char *warning_argv[PASSED_MAX + 20];
    bool has_terminal;
    bool has_port;
    struct {
        char vm[VMID_TEXT_SIZE]; /* empty: a held command's guard ends ssh */
        int64_t stop_ms;         /* of the boot clock: the remote work must then begin to end */
        bool is_held;
        char guest[FLY_SUBJECT_SIZE]; /* the caller; "": it is the owner */
    } followed;
    char host_option[sizeof "HostName=" + 2 * (size_t)SSH_DESTINATION_SIZE];
    char alias_option[sizeof "HostKeyAlias=[]:" + 2 * (size_t)SSH_DESTINATION_SIZE];
};

static void add(struct ssh_command *s, const char *option, const char *value)
{
    s->argv[s->count++] = option;
    s->argv[s->count++] = value;
}

static void take(int key, const char *value, void *user)
{
    static const char *const letters[] = {"-l", "-p", "-i", "-o", "-F", "-L"};
    struct ssh_command *s = user;

    if (s->count >= PASSED_MAX) {
        command_usage("too many options: put them into a file for -F");
    }
    if (key == 'p' && row_address_port(value) == 0) {
        command_usage("--port: '%.40s' is not a port from 1 to 65535", value);
    }
    if (key == 'o' &&
        strncasecmp(value + strspn(value, " \t"), "HostName", strlen("HostName")) == 0) {
        command_usage("-o HostName: flyrpc ssh connects only to the address of the machine's row");
    }
    s->has_terminal = s->has_terminal || key == 't';
    s->has_port = s->has_port || key == 'p';
    for (size_t i = 0; i < FLY_ARRAY_COUNT(letters); i++) {
        if (letters[i][1] == key) {
            add(s, letters[i], value);
        }
    }
}

/* Takes the account off ACCOUNT@NAME. */
static void take_account(struct ssh_command *s)
{
    char *word = (char *)(uintptr_t)s->command.words[0];
    char *at = s->command.word_count > 0 ? strrchr(word, '@') : NULL;

    if (at == NULL) {
        return;
    }
    if (at == word || at[1] == '\0') {
        command_usage("'%.80s' is not ACCOUNT@NAME", word);
    }
    *at = '\0';
    add(s, "-l", word);
    s->command.words[0] = at + 1;
}

static int refuse(const struct command *command, enum fly_status status, const char *message,
                  const char *hint)
{
    struct failure failure = {0};

    (void)failure_set(&failure, status, message);
    (void)fly_copy_string(failure.hint, sizeof failure.hint, hint);
    return command_fail(command, &failure);
}

static bool has_ended(const Fly__V1__Vm *vm)
{
    return vm->state == FLY__V1__VM_STATE__VM_STATE_DESTROYED || vm->revoked_by[0] != '\0';
}

static bool admits(const struct ssh_command *s, const Fly__V1__Vm *vm)
{
    return s->followed.guest[0] == '\0' || guests_have(vm->guests, s->followed.guest);
}

static void take_end(struct ssh_command *s, const Fly__V1__Vm *vm)
{
    const int64_t share_ms = (vm->ends_at_ms - vm->created_at_ms) / 8;
    const int64_t left_ms = vm->ends_at_ms - session_wall_ms(&s->command.session);

    s->followed.is_held = vm->held;
    s->followed.stop_ms = vm->ends_at_ms == 0
                              ? INT64_MAX
                              : fly_clock_boot_ms() + left_ms -
                                    (share_ms < SSH_REMOTE_END_MS ? share_ms : SSH_REMOTE_END_MS);
}

static int accept_vm(struct ssh_command *s, const Fly__V1__Vm *vm)
{
    const struct command *command = &s->command;
    char text[HOLDING_TEXT_SIZE];
    char message[RPC_TEXT_SIZE];
    struct token_claims claims;

    if (vm == NULL) {
        return command_fail_text(command, "the edge reported success but returned no VM");
    }
    if (vm->workload.len > 0) {
        return refuse(command, FLY_FAILED_PRECONDITION, "that is a program, and no reservation",
                      "'flyrpc exec' opens a shell in an app or a VM");
    }
    if (has_ended(vm)) {
        return refuse(command, FLY_FAILED_PRECONDITION, "the reservation has ended",
                      "'flyrpc reserve' makes a new one");
    }
    if (token_claims_peek(command->settings.token, &claims) &&
        strcmp(claims.subject, vm->subject) != 0) {
        (void)fly_copy_string(s->followed.guest, sizeof s->followed.guest, claims.subject);
    }
    if (!admits(s, vm)) {
        (void)snprintf(message, sizeof message, "not yours: %s", holding_text(vm, text));
        return refuse(command, FLY_PERMISSION_DENIED, message,
                      "'flyrpc reserve --wait-for-room' waits for your turn");
    }
    if (vm->state == FLY__V1__VM_STATE__VM_STATE_BOOKED) {
        return refuse(command, FLY_FAILED_PRECONDITION, "the booking has not started",
                      "'flyrpc list --booked' shows its time");
    }
    (void)fly_copy_string(s->followed.vm, sizeof s->followed.vm, vm->id);
    take_end(s, vm);
    hold_variables_of_vm(vm, held_env_set);
    return EXIT_DONE;
}

static int find_reservation(struct ssh_command *s)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct command *command = &s->command;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    char id[VMID_TEXT_SIZE];

    request.vm = (char *)(uintptr_t)command_vm_word(command, 0, id);
    const int code =
        command_try(command, &rpc_edge_status, &request.base, &reply, &failure) == FLY_OK
            ? accept_vm(s, ((const Fly__V1__StatusReply *)reply.message)->vm)
            : command_fail_vm(command, &failure, false);
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return code;
}

/* Without an answer, the last known end counts. */
static bool is_destroyed(struct ssh_command *s)
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    const int64_t left_ms = s->followed.stop_ms - fly_clock_boot_ms();
    const int64_t timeout_ms = left_ms < ASK_SOONEST_MS ? ASK_SOONEST_MS : left_ms;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    bool destroyed = false;

    request.vm = s->followed.vm;
    if (session_call(&s->command.session, &rpc_edge_status, &request.base,
                     timeout_ms < ASK_MS ? timeout_ms : ASK_MS, &reply, &failure) == FLY_OK) {
        const Fly__V1__Vm *vm = ((const Fly__V1__StatusReply *)reply.message)->vm;
        destroyed = vm != NULL && (has_ended(vm) || !admits(s, vm));
        if (vm != NULL && !destroyed) {
            take_end(s, vm);
        }
    } else if (failure.status == FLY_UNAUTHENTICATED) {
        (void)command_reread_token(&s->command);
    } else {
        destroyed = failure.reason == FLY__V1__REASON__REASON_NOT_FOUND;
    }
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    return destroyed;
}

static int await_reservation_end(void *user)
{
    struct ssh_command *s = user;

    session_limit(&s->command.session, 0, 0);
    for (;;) {
        const int64_t left_ms = s->followed.stop_ms - fly_clock_boot_ms();
        (void)poll(NULL, 0, left_ms < 0 ? 0 : left_ms < ASK_EVERY_MS ? (int)left_ms : ASK_EVERY_MS);
        const bool destroyed = is_destroyed(s);
        const bool is_time_up = fly_clock_boot_ms() >= s->followed.stop_ms;
        if (destroyed || is_time_up) {
            return is_time_up && !s->followed.is_held ? EXIT_DEADLINE : EXIT_TRY_AGAIN;
        }
    }
}

static int follow_reservation(struct ssh_command *s)
{
    bool was_ended = false;
    const int code = ssh_child_supervise(&was_ended);

    if (was_ended) {
        command_say(&s->command, "the connection was closed: %s",
                    code == EXIT_DEADLINE    ? "the reservation's time is up"
                    : code != EXIT_TRY_AGAIN ? "the process that follows the reservation has died"
                    : s->followed.guest[0] != '\0' ? "your access as a guest has ended"
                                                   : "the reservation has ended");
    }
    return code;
}

static void read_settings(const struct ssh_command *s, const char *destination,
                          struct ssh_settings *out)
{
    ssh_settings_read(s->argv + 1, s->count - 1, destination, out);
}

/* A name that merely resolves must not displace the user's settings for the address. */
static bool has_own_settings(const struct ssh_command *s, const char *name,
                             const struct ssh_settings *named)
{
    struct ssh_settings of_any;

    if (strcasecmp(named->server.target, name) != 0) {
        return true;
    }
    read_settings(s, "flyrpc.invalid", &of_any);
    return memcmp(named->digest, of_any.digest, sizeof of_any.digest) != 0;
}

/* ssh then looks the host key up as it does without our HostName. */
static void add_key_alias(struct ssh_command *s, const struct ssh_login *server)
{
    const bool is_default = strcmp(server->port, "22") == 0;

    (void)snprintf(s->alias_option, sizeof s->alias_option, "HostKeyAlias=%s%s%s%s",
                   is_default ? "" : "[", server->target,
                   is_default ? "" : "]:", is_default ? "" : server->port);
    add(s, "-o", s->alias_option);
}

/* Whatever the user's settings say, ssh connects to this host. */
static void add_host(struct ssh_command *s, const char *host)
{
    size_t size = 0;

    fly_text_append(s->host_option, sizeof s->host_option, &size, "HostName=");
    for (const char *c = host; *c != '\0'; c++) {
        fly_text_append(s->host_option, sizeof s->host_option, &size, "%c%s", *c,
                        *c == '%' ? "%" : "");
    }
    add(s, "-o", s->host_option);
}

/* Returns the machine's name if the user's settings for it lead to the host, and else the host. A
 * host that is only an alias has no other address than the one that those settings give it. */
static const char *choose_destination(struct ssh_command *s, const char *host,
                                      struct ssh_settings *settings)
{
    const char *name = getenv("FLY_MACHINE");
    static struct ssh_login as_host;

    *settings = (struct ssh_settings){0};
    if (row_address_read(name, &as_host) && strcmp(as_host.target, name) == 0) {
        read_settings(s, name, settings);
    }
    const char *target = settings->server.target;
    const bool uses_name = strcasecmp(target, host) == 0 || (has_own_settings(s, name, settings) &&
                                                             ssh_hosts_are_same(target, host));
    if (!uses_name) {
        read_settings(s, host, settings);
    }
    if (strcasecmp(target, host) == 0) {
        add_host(s, host);
    } else if (uses_name || ssh_hosts_are_same(target, host)) {
        if (!settings->has_key_alias) {
            add_key_alias(s, &settings->server);
        }
        add_host(s, host);
    } else if (ssh_host_resolves(host)) {
        add_host(s, host);
        read_settings(s, host, settings);
    }
    return uses_name ? name : host;
}

/* The second login has the first one's options, but must ask nothing and forward no port. */
static void pass_warnings(struct ssh_command *s, const char *destination)
{
    static const char *const first[] = {"ssh", "-nT", "-oBatchMode=yes",
                                        "-oClearAllForwardings=yes"};
    const char **at = s->warning_argv + FLY_ARRAY_COUNT(first);

    memcpy((void *)s->warning_argv, (const void *)first, sizeof first);
    for (size_t i = 1; i < s->count; i++) {
        *at++ = s->argv[i];
    }
    *at++ = "--";
    *at++ = destination;
    *at = ssh_remote_warning_line();
    ssh_child_pass_warnings(s->warning_argv);
}

static int run_ssh(struct ssh_command *s)
{
    const struct command *command = &s->command;
    const char *address = getenv("FLY_MACHINE_ADDRESS");
    char message[RPC_TEXT_SIZE];
    static struct ssh_login login;
    struct ssh_settings settings;

    if (!row_address_read(address, &login)) {
        (void)snprintf(message, sizeof message,
                       address[0] == '\0' ? "%.63s has no address%s"
                                          : "the address of %.63s is not HOST or HOST:PORT: %.200s",
                       getenv("FLY_MACHINE"), address);
        return refuse(command, FLY_FAILED_PRECONDITION, message,
                      "an admin sets it in the column 'address' of the machines file");
    }
    s->has_terminal = s->has_terminal || (command->program_count == 0 && isatty(STDIN_FILENO) == 1);
    if (login.port[0] != '\0' && !s->has_port) {
        add(s, "-p", login.port);
    }
    ssh_link_leave_path();
    const char *destination = choose_destination(s, login.target, &settings);
    const bool lacks_separator = command->program != NULL && command->program[-1] != NULL;
    char *line = ssh_remote_line(command->program, lacks_separator, s->has_terminal);
    if (command->program_count > 0) { /* a login shell would die of the signal */
        pass_warnings(s, destination);
    }
    add(s, s->has_terminal ? "-tt" : "-T", "--");
    add(s, destination, line);
    const int error = ssh_child_start(s->argv, &settings);
    free(line);
    if (error != 0) {
        (void)snprintf(message, sizeof message, "cannot start ssh: %s", strerror(error));
        return refuse(command, FLY_INTERNAL, message, "");
    }
    return s->followed.vm[0] != '\0' ? follow_reservation(s) : ssh_child_follow(s->has_terminal);
}

COMMAND_MAIN(command_ssh)
{
    static const struct argp_option options[] = {
        {"login", 'l', "ACCOUNT", 0, "Account on the machine (default: as for ssh)", 0},
        {"port", 'p', "PORT", 0, "Port of sshd (default: that of the address, or as for ssh)", 0},
        {"identity", 'i', "FILE", 0, "Private key", 0},
        {"tty", 't', NULL, 0, "Give the command a terminal", 0},
        {"forward", 'L', "PORT:HOST:PORT", 0, "Forward a local port (repeatable)", 0},
        {"ssh-option", 'o', "OPTION", 0, "An option of ssh_config (repeatable)", 0},
        {"ssh-config", 'F', "FILE", 0, "Read this instead of ~/.ssh/config", 0},
        {0}};
    static struct ssh_command s = {.argv = {"ssh", SSH_UNSHARED, "-oRemoteCommand=none"},
                                   .count = 3};
    const struct command_spec spec = {
        .name = "flyrpc ssh",
        .args_doc = "[[ACCOUNT@]NAME] [[--] COMMAND...]",
        .doc = "Runs OpenSSH to the machine that you have reserved, or on which you are a guest.\v"
               "NAME is that of the reservation or of its machine, and a held command can omit it. "
               "The remote side gets the reservation's variables, and CUDA_VISIBLE_DEVICES. After "
               "--, one word is a line for the remote shell, and several words arrive unchanged. "
               "Without --, the words after NAME are joined as under ssh, so rsync -e 'flyrpc ssh' "
               "works. The remote work ends with the reservation. For an app or a VM, use 'flyrpc "
               "exec'.",
        .words_max = 1,
        .program = true,
        .bare_program = true,
        .bare_keeps_separator = true,
        .options = options,
        .take = take,
        .user = &s,
    };

    command_begin(&s.command, &spec, argc, argv);
    take_account(&s);
    const char *name = s.command.word_count > 0 ? s.command.words[0] : NULL;
    const size_t held = held_env_choose(name);
    if (held != 1 && name == NULL) {
        command_usage(held == 0 ? "NAME is missing: only a held command can omit it"
                                : "NAME is missing: this command holds several machines");
    }
    if (held != 1) {
        ssh_child_create_supervisor(await_reservation_end, &s, &s.followed, sizeof s.followed);
    }
    const int code = held == 1 ? EXIT_DONE : find_reservation(&s);
    return command_end(&s.command, code == EXIT_DONE ? run_ssh(&s) : code);
}
