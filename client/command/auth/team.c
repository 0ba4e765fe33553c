/* flyrpc users team - who belongs to the teams that the machines file names. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/machine_list.h"
#include "client/cli/print.h"
#include "client/lib/holdings.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_teams.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/model/teams.h"

static void add_row(struct table *table, const json_t *team)
{
    const json_t *members = json_object_get(team, "members");
    char machines[24];
    char *names = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&names, &size);

    FLY_CHECK(out != NULL);
    for (size_t i = 0; i < json_array_size(members); i++) {
        (void)fprintf(out, "%s%s", i > 0 ? "," : "", json_string_value(json_array_get(members, i)));
    }
    FLY_CHECK(fclose(out) == 0);
    (void)snprintf(machines, sizeof machines, "%lld",
                   json_integer_value(json_object_get(team, "machines")));
    FLY_CHECK(
        table_add(table, (const char *const[]){json_string_value(json_object_get(team, "name")),
                                               machines, names}));
    free(names);
}

static void put_teams(const struct command *command, json_t *teams)
{
    static const struct table_column columns[] = {
        {"TEAM", false}, {"MACHINES", true}, {"MEMBERS", false}};

    if (command->json) {
        command_put_json_lines(json_incref(teams));
        return;
    }
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    table_set_content(table, "MEMBERS", TABLE_SENTENCES);
    for (size_t i = 0; i < json_array_size(teams); i++) {
        add_row(table, json_array_get(teams, i));
    }
    table_finish(table, stdout);
}

static int list(int argc, char **argv)
{
    const struct command_spec spec = {
        .name = "flyrpc users team list",
        .doc = "Lists the teams, with their members and the number of their machines.\v"
               "Without the scope admin, you see only your own memberships.",
    };
    const Fly__V1__TeamsRequest request = FLY__V1__TEAMS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    if (command_requires(&command, CHANGE_TEAMS, &code) &&
        command_call(&command, &rpc_edge_teams, &request.base, false, &reply, &code) == FLY_OK) {
        json_t *all = shape_teams(reply.message);
        put_teams(&command, json_object_get(all, "teams"));
        json_decref(all);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

static void read_teams(const Fly__V1__TeamsReply *all, const char *user,
                       char out[static FLY_TEAMS_SIZE])
{
    out[0] = '\0';
    for (size_t i = 0; i < all->n_memberships; i++) {
        if (!all->memberships[i]->removed && strcmp(all->memberships[i]->user, user) == 0) {
            (void)teams_add(out, all->memberships[i]->team);
        }
    }
}

/* Whether the user had the machine only as a member of this team. */
static bool was_granted_by(const struct machine_list *machines, const char *name, const char *team,
                           const char *remaining)
{
    char labels[FLY_MACHINE_LABELS_SIZE];

    for (size_t i = 0; i < machines->count; i++) {
        const Fly__V1__Machine *m = machines->machines[i];
        if (strcmp(m->name, name) == 0 && teams_have(m->teams, team)) {
            (void)labels_with_teams(m->teams, "", labels);
            return !teams_admit(labels, remaining);
        }
    }
    return false;
}

/* Names what the former members keep on the team's machines, and returns it as holdings. */
static json_t *say_kept(struct command *command, const Fly__V1__ChangeTeamRequest *change)
{
    const Fly__V1__TeamsRequest ask = FLY__V1__TEAMS_REQUEST__INIT;
    struct machine_list machines = {.count = 0};
    struct holdings found = {.count = 0};
    struct rpc_reply teams = {0};
    char text[HOLDING_TEXT_SIZE];
    json_t *kept = json_array();
    bool is_complete = session_call_again(&command->session, &rpc_edge_teams, &ask.base,
                                          command->timeout_ms, &teams, NULL) == FLY_OK;

    for (size_t i = 0; i < change->n_users && teams.message != NULL; i++) {
        const struct holdings_query query = {HOLDINGS_STARTED | HOLDINGS_OF(HOLDING_BOOKING),
                                             .user = change->users[i],
                                             .timeout_ms = command->timeout_ms};
        char remaining[FLY_TEAMS_SIZE];
        read_teams((const void *)teams.message, query.user, remaining);
        (void)holdings_fetch(&found, &command->session, &query);
        is_complete = is_complete && found.incomplete == 0;
        if (found.count > 0 && machines.page_count == 0) {
            is_complete =
                machine_list_fetch(command, "", "", 0, &machines) == EXIT_DONE && is_complete;
        }
        for (const struct holding *h = found.items; h < found.items + found.count; h++) {
            if (was_granted_by(&machines, h->machine, change->team, remaining)) {
                command_say(command, "leaving the team does not end %s", holding_describe(h, text));
                (void)json_array_append_new(kept, shape_holding(h));
            }
        }
    }
    if (!is_complete) {
        command_say(command, "warning: cannot list all that the users keep on the team's machines; "
                             "try `flyrpc list --subject USER`");
    }
    holdings_fini(&found);
    machine_list_fini(&machines);
    rpc_reply_fini(&teams);
    return kept;
}

static void report(struct command *command, const Fly__V1__ChangeTeamRequest *change)
{
    const char *deed = change->remove ? "removed" : "added";
    json_t *users = json_array();

    command_did(command, "the members of %s were changed", change->team);
    for (size_t i = 0; i < change->n_users; i++) {
        (void)json_array_append_new(users, shape_text(change->users[i]));
        if (!command->json) {
            command_put_line(deed, change->users[i]);
        }
    }
    json_t *kept = change->remove ? say_kept(command, change) : NULL;
    if (command->json) {
        command_put_json(json_pack("{s:o,s:O,s:O*}", "team", shape_text(change->team), deed, users,
                                   "holdings", kept));
    }
    json_decref(users);
    json_decref(kept);
}

static int change(int argc, char **argv, struct command_spec spec, bool removes)
{
    Fly__V1__ChangeTeamRequest request = FLY__V1__CHANGE_TEAM_REQUEST__INIT;
    char team[FLY_TEAMS_SIZE];
    struct rpc_reply reply = {0};
    struct command command;
    int code = EXIT_DONE;

    spec.args_doc = "TEAM USER...";
    spec.words_min = 2;
    spec.words_max = COMMAND_VARIABLE_WORDS_MAX;
    command_begin(&command, &spec, argc, argv);
    if (!teams_parse(command.words[0], team) || !team_name_ok(team)) {
        command_usage("'%.70s' is not a team's name: use " TEAM_NAME_FORM, command.words[0]);
    }
    request.team = team;
    request.users = (char **)(uintptr_t)(command.words + 1);
    request.n_users = (size_t)command.word_count - 1;
    request.remove = removes;
    if (command_requires(&command, CHANGE_TEAMS, &code) &&
        command_call(&command, &rpc_edge_change_team, &request.base, true, &reply, &code) ==
            FLY_OK) {
        report(&command, &request);
    }
    rpc_reply_fini(&reply);
    return command_end(&command, code);
}

static int add(int argc, char **argv)
{
    return change(argc, argv,
                  (struct command_spec){
                      .name = "flyrpc users team add",
                      .doc = "Lets users reserve the machines of a team.\v"
                             "A machine must have the team in the column 'teams' of the machines "
                             "file. A CI token has the teams of its subject. Needs a token with "
                             "scope admin."},
                  false);
}

static int take_out(int argc, char **argv)
{
    return change(argc, argv,
                  (struct command_spec){
                      .name = "flyrpc users team remove",
                      .doc = "Removes users from a team.\v"
                             "Their reservations and bookings stay, and the command names them. "
                             "Needs a token with scope admin, and read to name them."},
                  true);
}

COMMAND_MAIN(command_team)
{
    static const struct command_entry commands[] = {
        {"list", list, "List the teams and their members", NULL},
        {"add", add, "Add users to a team", "fw ana ci-fw"},
        {"remove", take_out, "Remove users from a team", "fw ana"},
    };

    return command_dispatch("flyrpc users team",
                            "Manages teams. A machine with teams serves only their members.",
                            commands, FLY_ARRAY_COUNT(commands), argc, argv);
}
