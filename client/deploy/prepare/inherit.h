/*
 * inherit - what a deploy takes over from the release that it replaces.
 */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_INHERIT_H
#define FLY_CLIENT_DEPLOY_PREPARE_INHERIT_H

#include "client/deploy/deploy_target.h"
#include "client/deploy/plan/deploy_plan.h"

struct deploy_inherit {
    struct deploy_plan *plan;
    struct deploy_target *target; /* after deploy_target_read_previous */
    bool only_plan;               /* starts no VM, and reports a name conflict as a note */
    bool keeps_env;               /* as in deploy_request */
    json_t *unset;                /* object: its keys are the values of --unset */
    json_t *unmount;              /* arrays: the values of --unmount and --unlink */
    json_t *unlink;

    json_t *record; /* of the previous release; NULL: it has none */
    json_t *notes;
    struct service_secrets secrets; /* of the services, if the app is or was a Compose project */
};

/* Refuses a name that is taken, or that belongs to an app with another source. With --plan it adds
 * to the array `notes` instead, and returns false. */
bool deploy_inherit_check_name(const struct deploy_inherit *in, const json_t *record,
                               json_t *notes);
/* Before deploy_plan_finish: options, volumes and links. Calls command_usage if the deploy would
 * replace another app by accident. */
void deploy_inherit_settings(struct deploy_inherit *in);
/* Keeps the regions of the live release, unless the request or the files name some. */
void deploy_inherit_region(const struct deploy_inherit *in);
/* After deploy_plan_pack: the command of an image whose previous release has no record. */
void deploy_inherit_image_command(struct deploy_inherit *in);
/* Before deploy_inherit_variables: says which secrets win over variables, or are set aside. Returns
 * an exit code, and has shown any failure. */
int deploy_inherit_secrets(struct deploy_inherit *in);
/* Adds the app's persistent variables to each process. */
void deploy_inherit_variables(struct deploy_inherit *in);

#endif
