/* teams - the routes that list teams and change their members. users.c has them. */
#ifndef FLY_DASH_API_TEAMS_H
#define FLY_DASH_API_TEAMS_H

#include "dash/api/api_internal.h"

void api_list_teams(struct api *api, struct http_call *call, const char *rest);
void api_list_team_changes(struct api *api, struct http_call *call, const char *rest);
void api_add_to_team(struct api *api, struct http_call *call, const char *team);
void api_remove_from_team(struct api *api, struct http_call *call, const char *team);

#endif
