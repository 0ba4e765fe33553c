/*
 * remote - agent.h's functions where flyagent does the work: they become messages on its socket.
 *
 * A remote lives as long as one connection. It tries until flyagent answers, and once that has
 * ended it stays lost: flyagent may have begun anew, and knows nothing that was said before. So its
 * node makes another one, which is told everything again. Shell.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_REMOTE_H
#define FLY_NODE_RUNTIME_AGENT_REMOTE_H

#include "node/platform/runtime/agent/agent.h"

struct remote;

enum fly_status remote_create(struct remote **out, const struct agent_config *config,
                              const struct agent_hooks *hooks, struct fly_error *error);
void remote_destroy(struct remote *r);

enum agent_phase remote_phase(struct remote *r);
enum runtime_obstacle remote_obstacle(struct remote *r);
uint8_t remote_database_guard(struct remote *r);
void remote_env_key(struct remote *r, uint8_t out[static ENV_KEY_SIZE]);
bool remote_want(struct remote *r, const struct agent_vm *vm);
void remote_gone(struct remote *r, uint64_t vm);
void remote_settled(struct remote *r);
/* A description with its subject and variables. */
bool remote_store(struct remote *r, const struct agent_upload *description, uint64_t ticket);
bool remote_upload(struct remote *r, const struct agent_upload *part, uint64_t ticket);
bool remote_ask(struct remote *r, enum agent_question question, const struct agent_upload *about,
                uint64_t ticket);
bool remote_log(struct remote *r, uint64_t vm, uint64_t ticket);

#endif
