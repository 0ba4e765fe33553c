/*
 * serve - flyagent's side of one connection (message.h): an agent that does what the node says.
 *
 * The agent begins and ends with the connection, and its VMs run on. So who comes next is told
 * nothing of what another one wanted. Shell.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_SERVE_H
#define FLY_NODE_RUNTIME_AGENT_SERVE_H

/* Until the connection ends or says what it may not. `dir`, `runtime`: as in agent_config. */
void serve(int fd, const char *dir, const char *runtime);

#endif
