#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/ctl_parts.h"

void ctl_close_fds(struct ctl_client *client)
{
    for (int i = 0; i < CTL_FDS; i++) {
        if (client->fds[i] > 0) {
            (void)close(client->fds[i]);
        }
        client->fds[i] = 0;
    }
}

void ctl_end(struct ctl_client *client)
{
    struct ctl *ctl = client->ctl;

    loop_close(ctl->loop, &client->watch);
    dial_drop(&client->dial);
    loop_unset(&client->loss);
    client->killed = false;
    gate_leave(&client->wait);
    json_decref(client->held);
    client->held = NULL;
    ctl_close_fds(client);
    client->watches = false;
    client->reads = false;
    loop_close(ctl->loop, &client->session);
    if (client->program.pid != 0) {
        return; /* the rest follows when it has ended */
    }
    fly_list_drop(&client->link);
    free(client->line);
    free(client);
    if (ctl->count-- == CTL_CLIENTS_MAX) {
        loop_change(ctl->loop, &ctl->listener, EPOLLIN);
    }
}

void ctl_answer(struct ctl_client *client, const char *line, int fd)
{
    union {
        struct cmsghdr head;
        char space[CMSG_SPACE(sizeof fd)];
    } control = {.space = {0}};
    struct iovec parts[2] = {{.iov_base = (char *)line, .iov_len = strlen(line)},
                             {.iov_base = "\n", .iov_len = 1}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};

    if (fd >= 0) {
        control.head = (struct cmsghdr){
            .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS, .cmsg_len = CMSG_LEN(sizeof fd)};
        memcpy(CMSG_DATA(&control.head), &fd, sizeof fd);
        message.msg_control = &control;
        message.msg_controllen = sizeof control.space;
    }
    if (sendmsg(client->watch.fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL) !=
        (ssize_t)parts[0].iov_len + 1) {
        ctl_end(client);
    }
}

void ctl_refuse(struct ctl_client *client, const char *format, ...)
{
    char text[512];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    json_t *all = json_pack("{s:s}", "error", text);
    char *line = all != NULL ? json_dumps(all, JSON_COMPACT) : NULL;
    ctl_answer(client, line != NULL ? line : "{\"error\":\"not UTF-8\"}", -1);
    free(line);
    json_decref(all);
}
