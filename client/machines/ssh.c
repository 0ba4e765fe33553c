#include "client/machines/ssh.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/lib/scratch.h"
#include "client/source/files/tool.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/process.h"
#include "proto/base/shell_word.h"

enum { ARGUMENTS_MAX = 32, PASSWORD_TRIES = 3 };

/* Startup files of the login shell may print anything before this line. */
#define BEGIN_MARK "flylight-output"
#define PROLOGUE                                                                                   \
    "echo; echo " BEGIN_MARK "; umask 022; "                                                       \
    "export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; "

static const char master_script[] =
    "if [ $(id -u) = 0 ]; then echo root; elif ! command -v sudo >/dev/null; then echo none; "
    "elif said=$(sudo -n -k true 2>&1); then echo sudo; "
    "else case $said in *have?a?tty*) echo tty;; *) echo password;; esac; fi; "
    "command -v apt-get >/dev/null && dpkg --print-architecture || echo; "
    "set -- $SSH_CONNECTION; echo \"$3\"; exec cat >/dev/null";

bool ssh_destination_ok(const char *destination)
{
    const size_t size = strlen(destination);

    for (size_t i = 0; i < size; i++) {
        if ((unsigned char)destination[i] <= ' ' || (unsigned char)destination[i] >= 0x7f) {
            return false;
        }
    }
    return size > 0 && size < SSH_DESTINATION_SIZE && destination[0] != '-' &&
           destination[0] != '@' && destination[size - 1] != '@' &&
           strstr(destination, "@-") == NULL;
}

/* Debian 12's ssh refuses a URL with an IPv6 address. */
void ssh_login_of(const char *destination, struct ssh_login *out)
{
    const bool is_url = strncmp(destination, "ssh://", strlen("ssh://")) == 0;
    const char *user = destination + (is_url ? strlen("ssh://") : 0);
    const char *at = strrchr(user, '@');
    const char *host = at != NULL ? at + 1 : user;
    const char *bracket = host[0] == '[' ? strchr(host, ']') : NULL;
    const char *colon = strchr(bracket != NULL ? bracket : host, ':');

    out->port[0] = '\0';
    if (bracket != NULL && (bracket[1] == '\0' || bracket[1] == ':')) {
        (void)snprintf(out->target, sizeof out->target, "%.*s%.*s", (int)(host - user), user,
                       (int)(bracket - host - 1), host + 1);
    } else if (!is_url && colon != NULL && colon == strrchr(host, ':')) {
        (void)snprintf(out->target, sizeof out->target, "%.*s", (int)(colon - user), user);
    } else {
        (void)fly_copy_string(out->target, sizeof out->target, destination);
        return;
    }
    (void)fly_copy_string(out->port, sizeof out->port, colon != NULL ? colon + 1 : "");
}

/* Appends the last arguments that name the machine. Returns the new count. */
static size_t add_login(const struct ssh_login *login, const char **argv, size_t count)
{
    if (login->port[0] != '\0') {
        argv[count++] = "-p";
        argv[count++] = login->port;
    }
    argv[count++] = "--";
    argv[count++] = login->target;
    return count;
}

/* The caller frees the text. */
static char *remote_command(const char *prefix, const char *script, const char *const *arguments)
{
    char *whole = NULL;
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL && asprintf(&whole, PROLOGUE "%s", script) > 0);
    (void)fprintf(out, "%ssh -c ", prefix);
    text_put_shell_word(out, whole);
    (void)fputs(" sh", out);
    for (; arguments != NULL && *arguments != NULL; arguments++) {
        (void)fputc(' ', out);
        text_put_shell_word(out, *arguments);
    }
    FLY_CHECK(fclose(out) == 0);
    free(whole);
    return text;
}

/* Returns an errno. */
static int spawn(const struct ssh *ssh, bool is_master, const char *command, struct ssh_job *job)
{
    struct ssh_login login;
    char control[sizeof ssh->directory + 8];
    const char *argv[ARGUMENTS_MAX] = {"ssh",
                                       "-T",
                                       "-S",
                                       control,
                                       is_master ? "-oControlMaster=yes" : "-oControlMaster=no",
                                       "-oControlPersist=no",
                                       "-oRemoteCommand=none",
                                       "-oClearAllForwardings=yes",
                                       "-oConnectTimeout=30",
                                       "-oServerAliveInterval=15",
                                       "-oServerAliveCountMax=8"};
    size_t count = 0;
    int input[2];
    int output[2];

    ssh_login_of(ssh->destination, &login);
    (void)snprintf(control, sizeof control, "%s/socket", ssh->directory);
    while (argv[count] != NULL) {
        count++;
    }
    if (ssh->identity != NULL) {
        argv[count++] = "-i";
        argv[count++] = ssh->identity;
    }
    argv[add_login(&login, argv, count)] = command;
    FLY_CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, input) == 0 &&
              pipe2(output, O_CLOEXEC) == 0);
    const struct fly_process process = {
        .argv = argv,
        .files = {FLY_FILE_COPY(input[1]), FLY_FILE_COPY(output[1])},
        .signals = FLY_SIGNALS_RESET};
    *job = (struct ssh_job){.input = input[0], .output = fdopen(output[0], "r")};
    FLY_CHECK(job->output != NULL);
    const int error = fly_process_start(&process, &job->pid);
    (void)close(input[1]);
    (void)close(output[1]);
    if (error != 0) {
        (void)close(job->input);
        (void)fclose(job->output);
    }
    return error;
}

bool ssh_write(struct ssh_job *job, const void *data, size_t size)
{
    for (size_t done = 0; done < size;) {
        const ssize_t sent = send(job->input, (const char *)data + done, size - done, MSG_NOSIGNAL);
        if (sent < 0) {
            return false;
        }
        done += (size_t)sent;
    }
    return true;
}

bool ssh_start(struct ssh *ssh, const char *script, const char *const *arguments,
               struct ssh_job *job)
{
    const bool has_password = ssh->password[0] != '\0';
    /* With -k, sudo always reads the password, which therefore never reaches the script. */
    char *command = remote_command(has_password     ? "sudo -S -k -p '' "
                                   : ssh->uses_sudo ? "sudo -n "
                                                    : "",
                                   script, arguments);
    const bool started = spawn(ssh, false, command, job) == 0;

    free(command);
    if (started && has_password && ssh_write(job, ssh->password, strlen(ssh->password))) {
        (void)ssh_write(job, "\n", 1);
    }
    return started;
}

void ssh_end_input(struct ssh_job *job)
{
    (void)shutdown(job->input, SHUT_WR);
}

bool ssh_read_line(struct ssh_job *job, char line[static SSH_LINE_SIZE])
{
    while (fgets(line, SSH_LINE_SIZE, job->output) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        if (job->has_begun) {
            return true;
        }
        job->has_begun = strcmp(line, BEGIN_MARK) == 0;
    }
    line[0] = '\0';
    return false;
}

int ssh_finish(struct ssh_job *job)
{
    char line[SSH_LINE_SIZE];

    if (job->pid == 0) {
        return SSH_FAILED;
    }
    ssh_end_input(job);
    while (ssh_read_line(job, line)) {
    }
    (void)close(job->input);
    (void)fclose(job->output);
    const int code = fly_process_wait(job->pid);
    job->pid = 0;
    return code < 0 || (code == 0 && !job->has_begun) ? SSH_FAILED : code;
}

int ssh_run(struct ssh *ssh, const char *script, const char *const *arguments, const char *input,
            char *line)
{
    struct ssh_job job;

    if (line != NULL) {
        line[0] = '\0';
    }
    if (!ssh_start(ssh, script, arguments, &job)) {
        return SSH_FAILED;
    }
    if (input != NULL) {
        (void)ssh_write(&job, input, strlen(input));
    }
    ssh_end_input(&job);
    if (line != NULL) {
        (void)ssh_read_line(&job, line);
    }
    return ssh_finish(&job);
}

static void read_configuration(struct ssh *ssh)
{
    const char *argv[ARGUMENTS_MAX] = {"ssh", "-G"};
    struct ssh_login login;
    char line[2 * SSH_DESTINATION_SIZE];

    ssh_login_of(ssh->destination, &login);
    (void)add_login(&login, argv, 2);
    FILE *settings = tool_ask(argv);
    while (settings != NULL && fgets(line, sizeof line, settings) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        if (strncmp(line, "hostname ", strlen("hostname ")) == 0) {
            (void)fly_copy_string(ssh->host, sizeof ssh->host, line + strlen("hostname "));
        } else if (strncmp(line, "port ", strlen("port ")) == 0) {
            ssh->port = (unsigned)strtoul(line + strlen("port "), NULL, 10);
        }
    }
    if (settings != NULL) {
        (void)fclose(settings);
    }
}

static enum fly_status ask_for_password(struct ssh *ssh, struct fly_error *error)
{
    char prompt[SSH_DESTINATION_SIZE + 32];
    const int terminal = open("/dev/tty", O_RDWR | O_CLOEXEC);

    if (terminal < 0) {
        return fly_error_set(error, FLY_PERMISSION_DENIED,
                             "sudo on %s needs a password, and there is no terminal to ask on: "
                             "connect as root, or let the user run sudo without a password",
                             ssh->destination);
    }
    (void)close(terminal);
    (void)snprintf(prompt, sizeof prompt, "Password for sudo on %s: ", ssh->destination);
    for (int i = 0; i < PASSWORD_TRIES; i++) {
        char *typed = getpass(prompt);
        if (typed == NULL || typed[0] == '\0' || strchr(typed, '\003') != NULL) {
            break; /* getpass reads Ctrl-C as a character */
        }
        (void)fly_copy_string(ssh->password, sizeof ssh->password, typed);
        explicit_bzero(typed, strlen(typed));
        if (ssh_run(ssh, "true", NULL, NULL, NULL) == 0) {
            return FLY_OK;
        }
    }
    return fly_error_set(error, FLY_PERMISSION_DENIED,
                         "sudo on %s did not grant root: check the password, or connect as root",
                         ssh->destination);
}

enum fly_status ssh_open(struct ssh *ssh, struct fly_error *error)
{
    char rights[SSH_LINE_SIZE];
    char line[SSH_LINE_SIZE];

    /* The path of a socket is short, so $TMPDIR may not do. */
    (void)fly_copy_string(ssh->directory, sizeof ssh->directory, "/tmp/flyrpc-ssh.XXXXXX");
    if (mkdtemp(ssh->directory) == NULL) {
        ssh->directory[0] = '\0';
        return fly_error_set(error, FLY_INTERNAL, "cannot create a directory in /tmp: %s",
                             strerror(errno));
    }
    char *command = remote_command("", master_script, NULL);
    const int failed = spawn(ssh, true, command, &ssh->master);
    free(command);
    if (failed != 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "cannot run ssh (%s): install the package openssh-client",
                             strerror(failed));
    }
    if (!ssh_read_line(&ssh->master, rights) || !ssh_read_line(&ssh->master, line)) {
        struct ssh_login login;
        ssh_login_of(ssh->destination, &login);
        return fly_error_set(
            error, FLY_UNAVAILABLE, "cannot run a shell on %s: check that 'ssh %s%s%s' works",
            ssh->destination, login.target, login.port[0] != '\0' ? " -p " : "", login.port);
    }
    (void)fly_copy_string(ssh->arch, sizeof ssh->arch, line);
    (void)ssh_read_line(&ssh->master, line);
    (void)fly_copy_string(ssh->server_address, sizeof ssh->server_address, line);
    read_configuration(ssh);
    if (strcmp(rights, "none") == 0) {
        return fly_error_set(error, FLY_PERMISSION_DENIED,
                             "%s is not root, and the machine has no sudo: connect as root, or "
                             "install sudo and add the user to the group sudo",
                             ssh->destination);
    }
    if (strcmp(rights, "tty") == 0) {
        return fly_error_set(error, FLY_PERMISSION_DENIED,
                             "sudo on %s runs only in a terminal: connect as root, or add "
                             "'Defaults:USER !requiretty' with visudo",
                             ssh->destination);
    }
    ssh->uses_sudo = strcmp(rights, "root") != 0;
    return strcmp(rights, "password") == 0 ? ask_for_password(ssh, error) : FLY_OK;
}

void ssh_close(struct ssh *ssh)
{
    (void)ssh_finish(&ssh->master);
    if (ssh->directory[0] != '\0') {
        scratch_remove(ssh->directory);
        ssh->directory[0] = '\0';
    }
    explicit_bzero(ssh->password, sizeof ssh->password);
}
