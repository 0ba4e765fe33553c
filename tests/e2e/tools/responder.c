/*
 * responder - a program for images without libraries. It answers every HTTP request on $PORT, or on
 * 8080, until a signal arrives. As `sh -c SCRIPT`, it succeeds at once.
 */
#include <netinet/in.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static void leave(int number)
{
    (void)number;
    _exit(0);
}

int main(int argc, char **argv)
{
    static const char answer[] = "HTTP/1.0 200 OK\r\nContent-Length: 3\r\n\r\nok\n";
    const char *port = getenv("PORT");
    const struct sockaddr_in address = {
        .sin_family = AF_INET,
        .sin_port = htons((uint16_t)strtoul(port != NULL ? port : "8080", NULL, 10))};
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    const struct sigaction action = {.sa_handler = leave};
    const int yes = 1;
    char request[4096];

    if (argc > 1 && strcmp(argv[1], "-c") == 0) {
        return 0;
    }
    (void)sigaction(SIGTERM, &action, NULL);
    (void)sigaction(SIGINT, &action, NULL);
    if (setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0 ||
        bind(listener, (const struct sockaddr *)&address, sizeof address) != 0 ||
        listen(listener, SOMAXCONN) != 0) {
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
