/* doctor - the workers of proto/model/check_worker.h. */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_DOCTOR_H
#define FLY_CLIENT_COMMAND_CLUSTER_DOCTOR_H

/* Both return the exit code. */
int doctor_worker_main(void);
int webhook_worker_main(void);

#endif
