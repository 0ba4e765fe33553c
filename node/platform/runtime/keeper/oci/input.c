#include "node/platform/runtime/keeper/oci/input.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/oci/dev_null.h"

#define SOCKET_NAME "console"

void input_init(struct input *input)
{
    *input = (struct input){.held = -1, .listener = -1};
    /* a socket's path may have only 107 bytes */
    (void)snprintf(input->option, sizeof input->option,
                   "--console-socket=/proc/%d/cwd/" SOCKET_NAME, getpid());
}

static bool listen_for_terminal(struct input *input)
{
    const struct sockaddr_un at = {.sun_family = AF_UNIX, .sun_path = SOCKET_NAME};

    (void)unlink(SOCKET_NAME);
    input->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return input->listener >= 0 &&
           bind(input->listener, (const struct sockaddr *)&at, sizeof at) == 0 &&
           listen(input->listener, 1) == 0;
}

int input_open(struct input *input, const struct vm_container *c, int errors)
{
    int ends[2];

    if (c->tty) { /* the program will not hold the pipe, which cron commands still write to */
        input->held = fcntl(errors, F_DUPFD_CLOEXEC, 0);
        return listen_for_terminal(input) ? dev_null_substitute() : -1;
    }
    if (!c->stdin_open) {
        return dev_null_substitute();
    }
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return -1;
    }
    (void)fchmod(ends[0], 0644);
    input->held = ends[1];
    return ends[0];
}

/* -1: errno. */
static int receive_descriptor(int connection)
{
    union {
        struct cmsghdr header;
        char room[CMSG_SPACE(sizeof(int))];
    } control = {.room = {0}};
    char name[256];
    struct iovec data = {name, sizeof name};
    struct msghdr message = {.msg_iov = &data,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
    int fd = -1;

    if (recvmsg(connection, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) < 0) {
        return -1;
    }
    const struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    if (header == NULL || header->cmsg_type != SCM_RIGHTS) {
        errno = EPROTO;
        return -1;
    }
    memcpy(&fd, CMSG_DATA(header), sizeof fd);
    return fd;
}

bool input_attach(struct input *input, struct output *output)
{
    if (input->listener < 0) {
        return true;
    }
    const int connection = accept4(input->listener, NULL, NULL, SOCK_CLOEXEC);
    if (connection < 0) {
        return false;
    }
    const int master = receive_descriptor(connection);
    (void)close(connection);
    return master >= 0 && output_take_terminal(output, master);
}

void input_close(struct input *input)
{
    if (input->held >= 0) {
        (void)close(input->held);
    }
    if (input->listener >= 0) {
        (void)close(input->listener);
        (void)unlink(SOCKET_NAME);
    }
    input->held = input->listener = -1;
}
