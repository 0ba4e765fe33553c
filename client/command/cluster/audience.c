/* flyrpc audience - shows or sets who reaches the automatic ports of apps. */
#include <stdio.h>
#include <string.h>

#include "client/apps/app_audience.h"
#include "client/apps/app_list.h"
#include "client/cli/arguments.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/app_output/shape_audience.h"
#include "client/lib/output/shape.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/clock.h"

enum { PAUSE_MS = 100, PATIENCE_MS = 10000 };

/* Arrays of texts. */
struct survey {
    bool lan_only;
    json_t *affected;    /* apps whose automatic ports follow the setting */
    json_t *exempt;      /* public apps */
    json_t *unconfirmed; /* sentences about ports that may not follow it */
    bool may_settle;     /* a host that answers has yet to confirm the setting */
};

static void survey_fini(struct survey *s)
{
    json_decref(s->affected);
    json_decref(s->exempt);
    json_decref(s->unconfirmed);
}

static void doubt(struct survey *s, json_t *sentence)
{
    (void)json_array_append_new(s->unconfirmed, sentence);
}

static void survey_app(struct survey *s, const Fly__V1__AppStatus *status)
{
    const Fly__V1__AppRelease *release = shape_app_release(status->app);
    const char *name = status->app->name;
    const enum audience wanted =
        audience_of((struct entrance){.kind = ENTRANCE_HOST_PORT,
                                      .lan_only = s->lan_only,
                                      .is_public = status->app->public_ports});
    bool has_port = release != NULL && release->n_processes > 0 && release->processes[0]->web &&
                    !release->processes[0]->unpublished;

    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__AppReplica *replica = status->replicas[i];
        if (!shape_audience_has_host_port(replica)) {
            continue;
        }
        has_port = true;
        if (!replica->guarded && audience_of(shape_audience_host(replica)) != wanted) {
            s->may_settle = true;
            doubt(s, json_sprintf("host %s has not confirmed the audience of port %u of %s; a "
                                  "replica from before 0.14.0 needs `flyrpc restart %s`",
                                  replica->vm->node, replica->vm->port, name, name));
        }
    }
    for (size_t i = 0; has_port && i < status->n_unreachable; i++) {
        doubt(s, json_sprintf("host %s is unreachable, and its ports of %s follow the setting "
                              "once it is back",
                              status->unreachable[i], name));
    }
    for (size_t i = 0; wanted == AUDIENCE_LAN && release != NULL && i < release->n_processes; i++) {
        if (release->processes[i]->host_network) {
            doubt(s, json_sprintf("%s/%s uses its host's network, which the setting does not limit",
                                  name, release->processes[i]->name));
        }
    }
    if (has_port) {
        (void)json_array_append_new(status->app->public_ports ? s->exempt : s->affected,
                                    shape_text(name));
    }
}

/* Replaces the contents of `s`, and returns the exit code. */
static int survey(struct command *command, struct survey *s)
{
    struct app_list list = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;

    survey_fini(s);
    *s = (struct survey){
        .affected = json_array(), .exempt = json_array(), .unconfirmed = json_array()};
    if (app_list_records(command, &list, &failure) != FLY_OK) {
        code = app_fail(command, &failure);
    } else {
        s->lan_only = ((const Fly__V1__ListAppsReply *)list.pages[0].message)->lan_only;
    }
    for (size_t i = 0; code == EXIT_DONE && i < list.count; i++) {
        survey_app(s, list.apps[i]);
    }
    failure_fini(&failure);
    app_list_fini(&list);
    return code;
}

static int set(struct command *command, const char *audience, struct survey *s)
{
    Fly__V1__SetRequest request = FLY__V1__SET_REQUEST__INIT;
    const bool lan_only = strcmp(audience, audience_name(AUDIENCE_LAN)) == 0;
    struct rpc_reply reply = {0};
    int code = EXIT_DONE;

    request.automatic_ports = (char *)(uintptr_t)audience;
    if (command_call(command, &rpc_edge_set, &request.base, true, &reply, &code) == FLY_OK) {
        command_did(command, "the audience was set");
    }
    rpc_reply_fini(&reply);
    const int64_t until_ms = fly_clock_boot_ms() + PATIENCE_MS;
    while (code == EXIT_DONE && (code = survey(command, s)) == EXIT_DONE &&
           (s->may_settle || s->lan_only != lan_only) && fly_clock_boot_ms() < until_ms) {
        code = session_pause(PAUSE_MS) ? code : EXIT_INTERRUPTED;
    }
    if (code == EXIT_DONE && s->lan_only) {
        command_say(command, "open connections continue; domains and published ports still accept "
                             "everyone; the ports of VMs from `flyrpc launch` are limited too");
    }
    return code;
}

static void put_each(const char *label, const json_t *texts)
{
    for (size_t i = 0; i < json_array_size(texts); i++) {
        command_put_line(label, json_string_value(json_array_get(texts, i)));
    }
}

static void put(const struct command *command, const struct survey *s)
{
    const char *audience = audience_name(
        audience_of((struct entrance){.kind = ENTRANCE_STABLE_PORT, .lan_only = s->lan_only}));

    if (command->json) {
        command_put_json(json_pack("{s:s,s:O,s:O,s:O}", "automatic_ports", audience, "apps",
                                   s->affected, "public_apps", s->exempt, "warnings",
                                   s->unconfirmed));
        return;
    }
    command_put_line("audience", audience);
    put_each("affects", s->affected);
    put_each("public", s->exempt);
    put_each("warning", s->unconfirmed);
}

COMMAND_MAIN(command_audience)
{
    const struct command_spec spec = {
        .name = "flyrpc cluster audience",
        .args_doc = "[lan|everyone]",
        .doc = "Shows or sets who reaches the stable ports and host ports of apps.\v"
               "With lan, they accept only the LAN, unless an app is public. "
               "Running apps follow at once. Setting it needs a token with scope admin.",
        .words_max = 1,
    };
    struct survey s = {0};
    struct command command;

    command_begin(&command, &spec, argc, argv);
    const char *word = command.word_count > 0 ? command.words[0] : NULL;
    if (word != NULL && strcmp(word, audience_name(AUDIENCE_LAN)) != 0 &&
        strcmp(word, audience_name(AUDIENCE_EVERYONE)) != 0) {
        command_usage("'%.40s' is not one of lan, everyone; for one app, see `flyrpc apps show`",
                      word);
    }
    const int code = word != NULL ? set(&command, word, &s) : survey(&command, &s);
    if (code == EXIT_DONE) {
        put(&command, &s);
    }
    survey_fini(&s);
    return command_end(&command, code);
}
