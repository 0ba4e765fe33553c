/*
 * habits - what detection has decided for an app once, and later deploys keep, so that a changed
 * rule does not change a live app. The release's record (record.h) has them as its member "habits":
 *   {"php_short_tags":false,"php_deny_password_hashes":true,"mise":true}
 */
#ifndef FLY_CLIENT_DEPLOY_PROGRAM_HABITS_H
#define FLY_CLIENT_DEPLOY_PROGRAM_HABITS_H

#include "client/deploy/prepare/deploy.h"

/* Sets `is_new` and `habits` of the plan's app, once the live release's record is read. */
void habits_inherit(struct deploy *d, bool is_new);
/* Adds them to the new release's record. */
void habits_record(struct deploy *d);

#endif
