/*
 * responder - a program for images without libraries. It answers every HTTP request on $PORT, or on
 * 8080, until a signal arrives. As `sh -c SCRIPT`, it succeeds at once. With $IPV6_ONLY, it
 * listens on IPv6 alone.
 */
#include <netinet/in.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static void leave(int number)
{
    (void)number;
    _exit(0);
}

/* Returns the socket, or -1. */
static int open_listener(uint16_t port, bool ipv6)
{
    const struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    const struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    const int listener = socket(ipv6 ? AF_INET6 : AF_INET, SOCK_STREAM, 0);
    const int yes = 1;

    if (setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0 ||
        (ipv6 && setsockopt(listener, IPPROTO_IPV6, IPV6_V6ONLY, &yes, sizeof yes) != 0)) {
        return -1;
    }
    const int bound = ipv6 ? bind(listener, (const struct sockaddr *)&v6, sizeof v6)
                           : bind(listener, (const struct sockaddr *)&v4, sizeof v4);
    return bound == 0 && listen(listener, SOMAXCONN) == 0 ? listener : -1;
}

int main(int argc, char **argv)
{
    static const char answer[] = "HTTP/1.0 200 OK\r\nContent-Length: 3\r\n\r\nok\n";
    const char *port = getenv("PORT");
    const struct sigaction action = {.sa_handler = leave};
    char request[4096];

    if (argc > 1 && strcmp(argv[1], "-c") == 0) {
        return 0;
    }
    (void)sigaction(SIGTERM, &action, NULL);
    (void)sigaction(SIGINT, &action, NULL);
    const int listener = open_listener((uint16_t)strtoul(port != NULL ? port : "8080", NULL, 10),
                                       getenv("IPV6_ONLY") != NULL);
    if (listener < 0) {
        return 1;
    }
    for (;;) {
        const int client = accept(listener, NULL, NULL);
        if (client < 0) {
            continue;
        }
        if (recv(client, request, sizeof request, 0) > 0) {
            (void)send(client, answer, sizeof answer - 1, MSG_NOSIGNAL);
        }
        (void)close(client);
    }
}
