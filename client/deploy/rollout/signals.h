/* signals - SIGINT and SIGTERM during a rollout. A second signal ends the process. */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_SIGNALS_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_SIGNALS_H

/* Call this before sending a DEPLOY change. SIGINT and SIGTERM then wait for deploy_watch_rollout,
 * so that the command learns whether there is a rollout to cancel. */
void deploy_watch_defer_signals(void);
/* Undoes that if the change was refused. A deferred signal then interrupts the session. */
void deploy_watch_restore_signals(void);
/* From now on, a signal interrupts the session, also one that was deferred. */
void deploy_watch_deliver_signals(void);
/* 0: none has arrived. */
int deploy_watch_caught_signal(void);

#endif
