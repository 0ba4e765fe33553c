/*
 * flyagent - runs the VMs of a node that has no root, and listens at AGENT_SOCKET for it.
 */
#include <errno.h>
#include <getopt.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/net/lan/floating_service.h"
#include "node/platform/runtime/agent/agent.h"
#include "node/platform/runtime/agent/serve.h"
#include "node/statedir/folder.h"
#include "proto/base/log.h"
#include "proto/base/log_priority.h"
#include "proto/base/program.h"

enum { EXIT_USAGE = 64 };

static const char usage[] =
    "Usage: flyagent --user USER [--state DIR] [--runtime PATH]\n\n"
    "Runs VMs (containers) as root for the flynode that USER runs on this machine.\n"
    "flyagent accepts only workload descriptions from flynode, never paths.\n"
    "VMs keep running when flyagent exits.\n\n"
    "  --user USER      user allowed to connect to " AGENT_SOCKET "\n"
    "  --state DIR      directory for VM files [/var/lib/flyagent]\n"
    "  --runtime PATH   OCI runtime [crun]\n";

struct options {
    const struct passwd *user;
    const char *state;
    const char *runtime; /* NULL: not told */
};

static _Noreturn void give_up(int code, const char *what, const char *why)
{
    (void)fprintf(stderr, "%sflyagent: %s: %s\n", fly_error_priority(), what, why);
    exit(code);
}

static void take_options(int argc, char **argv, struct options *out)
{
    static const struct option known[] = {{"user", required_argument, NULL, 'u'},
                                          {"state", required_argument, NULL, 's'},
                                          {"runtime", required_argument, NULL, 'r'},
                                          {"help", no_argument, NULL, 'h'},
                                          {NULL, 0, NULL, 0}};
    int option = 0;

    *out = (struct options){.state = AGENT_STATE};
    while ((option = getopt_long(argc, argv, "", known, NULL)) != -1) {
        if (option == 'h') {
            (void)fputs(usage, stdout);
            exit(EXIT_SUCCESS);
        } else if (option == 's') {
            out->state = optarg;
        } else if (option == 'r') {
            out->runtime = optarg;
        } else if (option != 'u') {
            exit(EXIT_USAGE);
        } else if ((out->user = getpwnam(optarg)) == NULL) {
            give_up(EXIT_USAGE, optarg, "no such user");
        }
    }
    if (out->user == NULL || optind < argc) {
        (void)fputs(usage, stderr);
        exit(EXIT_USAGE);
    }
}

/* Only `user` can open it: a socket's mode is that of a file. */
static int bind_for(const struct passwd *user, const char *path, int type)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    char dir[] = AGENT_SOCKET;
    int fd = socket(AF_UNIX, type | SOCK_CLOEXEC, 0);

    (void)fly_copy_string(at.sun_path, sizeof at.sun_path, path);
    *strrchr(dir, '/') = '\0';
    (void)mkdir(dir, 0755);
    (void)unlink(path); /* the state folder's lock says that nobody listens there */
    mode_t before = umask(0177);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&at, sizeof at) != 0 ||
        chown(path, user->pw_uid, user->pw_gid) != 0 ||
        (type != SOCK_DGRAM && listen(fd, SOMAXCONN) != 0)) {
        give_up(EXIT_FAILURE, path, strerror(errno));
    }
    (void)umask(before);
    return fd;
}

static bool is_from(int fd, const struct passwd *user)
{
    struct ucred peer = {.uid = (uid_t)-1};
    socklen_t size = sizeof peer;

    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == user->pw_uid) {
        return true;
    }
    fly_log_warn("agent.stranger", F_I64("uid", peer.uid), F_STR("expected", user->pw_name));
    return false;
}

int main(int argc, char **argv)
{
    struct options options;
    struct folder state;
    struct fly_error error;

    fly_program_begin("flyagent");
    take_options(argc, argv, &options);
    if (geteuid() != 0) {
        give_up(EXIT_FAILURE, "must run as root", "use sudo, or systemctl start flyagent");
    }
    if (folder_make(options.state, &state, &error) != FLY_OK) {
        give_up(EXIT_FAILURE, "state", error.text);
    }
    int listener = bind_for(options.user, AGENT_SOCKET, SOCK_SEQPACKET);
    if (faccessat(state.fd, "vms", F_OK, 0) == 0 &&
        mknod(AGENT_USED_MARK, S_IFREG | 0644, 0) != 0 && errno != EEXIST) {
        give_up(EXIT_FAILURE, AGENT_USED_MARK, strerror(errno));
    }
    (void)floating_service_create(bind_for(options.user, FLOATING_SOCKET, SOCK_DGRAM));
    fly_log_info("agent.listens", F_STR("socket", AGENT_SOCKET),
                 F_STR("user", options.user->pw_name));
    (void)fly_program_notify("READY=1");
    for (;;) { /* one node at a time: the next one waits for the end of the last */
        int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        if (fd < 0) {
            if (errno != EINTR && errno != ECONNABORTED) {
                give_up(EXIT_FAILURE, AGENT_SOCKET, strerror(errno));
            }
            continue;
        }
        if (is_from(fd, options.user)) {
            serve(fd, options.state, options.runtime);
        }
        (void)close(fd);
    }
}
