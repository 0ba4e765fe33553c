/* flyrpc notify - the webhook that the cluster calls when a problem begins or ends. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/output/text.h"
#include "client/lib/webhook.h"
#include "fly/v1/notifications.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { LINE_SIZE = 4096 };

__attribute__((format(printf, 1, 2))) static void put_line(const char *format, ...)
{
    char text[LINE_SIZE];
    char clean[LINE_SIZE];
    va_list values;

    va_start(values, format);
    (void)vsnprintf(text, sizeof text, format, values);
    va_end(values);
    text_clean(text, clean, sizeof clean);
    (void)puts(clean);
}

static void put_delivery(const char *title, const Fly__V1__Delivery *d)
{
    char time[FLY_TIME_TEXT_SIZE];

    if (d != NULL) {
        fly_time_format(d->time_ms, time);
        put_line("%s at %s from %s: %s", title, time, d->node,
                 d->error[0] != '\0' ? d->error : "delivered");
    }
}

static void put_status(const Fly__V1__WebhookStatus *s)
{
    if (s->heartbeat_origin[0] != '\0') {
        put_line("Heartbeats go to %s.", s->heartbeat_origin);
        put_delivery("Last heartbeat", s->heartbeat);
    }
    if (s->origin[0] == '\0') {
        put_line("Notifications are off.");
        return;
    }
    put_line("Notifications go to %s (set by %s).", s->origin, s->by);
    if (s->notices) {
        put_line("They include the notices of reservations.");
    }
    put_delivery("Last notification", s->last);
    put_delivery("Last test", s->test);
    if (s->check_error[0] != '\0') {
        put_line("The checks cannot run: %s", s->check_error);
    }
    for (size_t i = 0; i < s->n_alerts; i++) {
        const Fly__V1__Alert *a = s->alerts[i];
        put_line("%s%s: %s", a->decided % 2 == 1 ? "Open" : "Resolved",
                 a->sent < a->decided ? ", not delivered yet" : "", a->summary);
    }
}

enum action { SHOW, SET, OFF, TEST, HEARTBEAT, NOTICES };

/* "-" reads the URL from stdin, which keeps it out of the shell's history. */
static const char *url_of(const char *word)
{
    static char line[LINE_SIZE];

    if (strcmp(word, "-") == 0) {
        word = fgets(line, sizeof line, stdin) != NULL ? line : "";
        line[strcspn(line, "\r\n")] = '\0';
    }
    for (const char *at = word; *at > ' ' && *at <= '~'; at++) {
        if (at[1] == '\0') {
            return word;
        }
    }
    command_usage("expected an http or https URL, without spaces and in ASCII");
}

static int run(struct command_spec spec, enum action action, int argc, char **argv)
{
    const Fly__V1__GetWebhookRequest get = FLY__V1__GET_WEBHOOK_REQUEST__INIT;
    struct command command;
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    spec.words_min = spec.words_max = action == SET || action == HEARTBEAT || action == NOTICES;
    command_begin(&command, &spec, argc, argv);
    if (action == NOTICES && strcmp(command.words[0], "on") != 0 &&
        strcmp(command.words[0], "off") != 0) {
        command_usage("expected on or off");
    }
    const char *url = spec.words_min > 0 ? url_of(command.words[0]) : "";
    const enum fly_status status =
        action == SHOW ? command_try(&command, &rpc_notifications_get, &get.base, &reply, &failure)
        : action == HEARTBEAT
            ? webhook_set_heartbeat(&command.session, strcmp(url, "off") == 0 ? "" : url, &reply,
                                    &failure)
        : action == NOTICES
            ? webhook_set_notices(&command.session, strcmp(url, "on") == 0, &reply, &failure)
        : action == TEST ? webhook_test(&command.session, &reply, &failure)
                         : webhook_set(&command.session, url, &reply, &failure);
    const Fly__V1__WebhookStatus *s = (const Fly__V1__WebhookStatus *)reply.message;
    if (status != FLY_OK) {
        command_explain_old(&command, &failure);
        code = command_fail(&command, &failure);
    } else {
        command.json ? command_put_json(webhook_json(reply.message)) : put_status(s);
        const Fly__V1__Delivery *attempt = action == TEST        ? s->test
                                           : action == HEARTBEAT ? s->heartbeat
                                                                 : NULL;
        code = attempt != NULL && attempt->error[0] != '\0' ? EXIT_ERROR : EXIT_DONE;
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

static int notify_set(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc notify set",
        .args_doc = "URL",
        .doc = "Sets the webhook that receives notifications as JSON.\v"
               "With - as the URL, reads the URL from stdin. A new webhook is also told of the "
               "problems that already exist."};

    return run(spec, SET, argc, argv);
}

static int notify_show(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc notify show",
        .doc = "Shows the webhook's host, the open alerts and the last delivery."};

    return run(spec, SHOW, argc, argv);
}

static int notify_test(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc notify test",
        .doc = "Sends a test notification. Exits 1 if the webhook does not accept it."};

    return run(spec, TEST, argc, argv);
}

static int notify_off(int argc, char **argv)
{
    const struct command_spec spec = {.name = "flyrpc notify off",
                                      .doc = "Turns notifications off, and forgets the webhook."};

    return run(spec, OFF, argc, argv);
}

static int notify_heartbeat(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc notify heartbeat",
        .args_doc = "URL|off",
        .doc = "Sets a URL that the cluster requests every minute.\v"
               "An outside service can then tell you when the whole cluster is down. With - as "
               "the URL, reads the URL from stdin. If the first request fails, keeps the URL and "
               "exits 1."};

    return run(spec, HEARTBEAT, argc, argv);
}

static int notify_notices(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc notify notices",
        .args_doc = "on|off",
        .doc = "Sets whether the webhook also gets the notices of reservations.\v"
               "They name the owner when a turn or a booking begins, before the end, and when "
               "somebody or something else upsets a reservation or a booking."};

    return run(spec, NOTICES, argc, argv);
}

COMMAND_MAIN(command_notify)
{
    static const struct command_entry commands[] = {
        {"set", notify_set, "Set the webhook", "https://chat.example/hooks/abc"},
        {"show list", notify_show, "Show the webhook and the open alerts", NULL},
        {"test", notify_test, "Send a test notification", NULL},
        {"heartbeat", notify_heartbeat, "Set a URL to request every minute",
         "https://ping.example/abc"},
        {"notices", notify_notices, "Also post the notices of reservations", "on"},
        {"off", notify_off, "Turn notifications off", NULL},
    };

    return command_dispatch(
        "flyrpc notify", "Manages the webhook that hears of failures and recoveries. For admins.",
        commands, FLY_ARRAY_COUNT(commands), argc, argv);
}
