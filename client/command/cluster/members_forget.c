/*
 * flyrpc members forget - gives the name of a node that is gone back before the day is over after
 * which all forget it. Each member forgets by itself, so each is asked: first those that admit,
 * which alone mind whether a name is taken.
 */
#include <stdio.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/command/volume/suspension.h"
#include "fly/v1/admin.rpc.h"

static bool has_role(const Fly__V1__Member *member, const char *role)
{
    for (size_t i = 0; i < member->n_roles; i++) {
        if (strcmp(member->roles[i], role) == 0) {
            return true;
        }
    }
    return false;
}

static void add_living(const Fly__V1__MembersReply *reply, bool admits, char **urls, size_t *count)
{
    for (size_t i = 0; i < reply->n_members && *count < CHOICES_MAX; i++) {
        const Fly__V1__Member *m = reply->members[i];
        if (m->state == FLY__V1__MEMBER_STATE__MEMBER_ALIVE && !m->self && m->rpc[0] != '\0' &&
            has_role(m, "admit") == admits) {
            urls[(*count)++] = m->rpc;
        }
    }
}

/* A dead node's slices stay known, and those who look for VMs there wait for it. */
static void say_slices(const struct command *command, const Fly__V1__MembersReply *reply,
                       const char *name)
{
    for (size_t i = 0; i < reply->n_members; i++) {
        const Fly__V1__Member *m = reply->members[i];
        for (size_t j = 0; strcmp(m->name, name) == 0 && j < m->n_slices; j++) {
            command_say(command,
                        "slice %s was led by %s: if the node's disk is also lost, run 'flyrpc "
                        "cluster slice forget %s'",
                        m->slices[j]->slice, name, m->slices[j]->slice);
        }
    }
}

static enum fly_status ask_other(const struct command *command, const char *url,
                                 const Fly__V1__ForgetMemberRequest *request)
{
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    struct session session;

    session_init(&session, url, command->settings.token);
    session.ca_pem = command->session.ca_pem;
    session.limits = command->session.limits;
    session.limits.answers = 0; /* those were others' */
    enum fly_status status = session_call(&session, &rpc_admin_forget_member, &request->base,
                                          command->timeout_ms, &reply, &failure);
    rpc_reply_fini(&reply);
    failure_fini(&failure);
    session_fini(&session);
    return status;
}

/* Whether somebody knew it and has forgotten. */
static bool ask_others(struct command *command, const Fly__V1__MembersReply *members,
                       const Fly__V1__ForgetMemberRequest *request)
{
    char *urls[CHOICES_MAX];
    struct choices nodes = {.count = 0};
    size_t count = 0;
    bool forgotten = false;

    add_living(members, true, urls, &count);
    add_living(members, false, urls, &count);
    (void)choices_add(&nodes, choices_url(&command->session.choices));
    choices_tell(&nodes, urls, count);
    for (size_t i = 0; i < nodes.count; i++) {
        enum fly_status status =
            nodes.items[i].told ? ask_other(command, nodes.items[i].url, request) : FLY_NOT_FOUND;
        forgotten = forgotten || status == FLY_OK;
        if (status != FLY_OK && status != FLY_NOT_FOUND) {
            command_say(command, "%s has not forgotten the node yet, but will within a day",
                        nodes.items[i].url);
        }
    }
    return forgotten;
}

static void put_forgotten(const struct command *command, const char *name)
{
    if (command->json) {
        command_put_json(json_pack("{s:s,s:b}", "name", name, "forgotten", true));
    } else {
        (void)printf("forgotten  %s\n", name);
    }
}

/* A node that started after the other one's death never heard of it, and others still know it. */
static int forget(struct command *command, const Fly__V1__MembersReply *members,
                  const Fly__V1__ForgetMemberRequest *request)
{
    struct rpc_reply reply = {0};
    struct failure failure = {0};
    int code = EXIT_DONE;
    enum fly_status status =
        command_try(command, &rpc_admin_forget_member, &request->base, &reply, &failure);
    bool goes_on = status == FLY_OK || status == FLY_NOT_FOUND;

    if ((goes_on && ask_others(command, members, request)) || status == FLY_OK) {
        command_did(command, "node %s was forgotten", request->name);
        say_slices(command, members, request->name);
        suspension_warn(command, request->name);
        put_forgotten(command, request->name);
    } else {
        command_explain_old(command, &failure);
        code = command_fail(command, &failure);
    }
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return code;
}

COMMAND_MAIN(command_members_forget)
{
    const struct command_spec spec = {
        .name = "flyrpc members forget",
        .example = "beta",
        .args_doc = "NAME",
        .doc = "Removes a node that is dead or has left, so that a new or reinstalled machine can "
               "join with the same name.\v"
               "Needs a token with scopes admin and read. To remove the node's slice, use 'flyrpc "
               "cluster slice forget'.",
        .words_min = 1,
        .words_max = 1,
    };
    Fly__V1__ForgetMemberRequest request = FLY__V1__FORGET_MEMBER_REQUEST__INIT;
    Fly__V1__MembersRequest all = FLY__V1__MEMBERS_REQUEST__INIT;
    struct rpc_reply members = {0};
    struct command command;
    int code = EXIT_DONE;

    command_begin(&command, &spec, argc, argv);
    request.name = (char *)(uintptr_t)command.words[0];
    if (command_call(&command, &rpc_admin_members, &all.base, false, &members, &code) == FLY_OK) {
        code = forget(&command, (const Fly__V1__MembersReply *)members.message, &request);
    }
    rpc_reply_fini(&members);
    return command_end(&command, code);
}
