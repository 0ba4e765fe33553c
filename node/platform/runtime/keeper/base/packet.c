#include "node/platform/runtime/keeper/base/packet.h"

#include <string.h>
#include <sys/socket.h>

bool packet_send(int to, struct fly_bytes packet, int fd)
{
    union {
        struct cmsghdr head;
        char space[CMSG_SPACE(sizeof fd)];
    } control = {.space = {0}};
    struct iovec part = {.iov_base = (void *)packet.data, .iov_len = packet.size};
    struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1};

    if (fd >= 0) {
        control.head = (struct cmsghdr){
            .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS, .cmsg_len = CMSG_LEN(sizeof fd)};
        memcpy(CMSG_DATA(&control.head), &fd, sizeof fd);
        message.msg_control = &control;
        message.msg_controllen = sizeof control.space;
    }
    return sendmsg(to, &message, MSG_NOSIGNAL) == (ssize_t)packet.size;
}

void packet_allow(int socket, int size)
{
    if (setsockopt(socket, SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof size) != 0) {
        (void)setsockopt(socket, SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
    }
}

ssize_t packet_receive(int from, void *out, size_t max, int *fd)
{
    union {
        struct cmsghdr head;
        char space[CMSG_SPACE(sizeof *fd)];
    } control;
    struct iovec part = {.iov_base = out, .iov_len = max};
    struct msghdr message = {.msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = CMSG_LEN(sizeof *fd)}; /* room for just one */
    ssize_t size = recvmsg(from, &message, MSG_CMSG_CLOEXEC);
    const struct cmsghdr *head = size > 0 ? CMSG_FIRSTHDR(&message) : NULL;

    *fd = -1;
    if (head != NULL && head->cmsg_type == SCM_RIGHTS && head->cmsg_len == CMSG_LEN(sizeof *fd)) {
        memcpy(fd, CMSG_DATA(head), sizeof *fd);
    }
    return size;
}
