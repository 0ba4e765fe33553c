/* doctor - the check worker of proto/model/check_worker.h. */
#ifndef FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_H
#define FLY_CLIENT_COMMAND_DOCTOR_DOCTOR_H

/* Returns the exit code. */
int doctor_worker_main(void);

#endif
