// The tests of package traffic with MPI, by the same method; change both together.
//
//     traffic SECONDS TEST BYTES [TEST BYTES]...
//
// Rank 0 prints a line "median MICROSECONDS" for each case.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#ifndef WITHOUT_HEADER
#include <mpi.h>
#else
// Debian has mpi.h in another package than mpirun. This is the binary interface of libmpi.so.40.
extern char ompi_mpi_comm_world[], ompi_mpi_double[], ompi_mpi_op_sum[], ompi_mpi_op_max[];
#define MPI_COMM_WORLD ompi_mpi_comm_world
#define MPI_DOUBLE ompi_mpi_double
#define MPI_SUM ompi_mpi_op_sum
#define MPI_MAX ompi_mpi_op_max
#define MPI_IN_PLACE ((void *)1)
#define MPI_STATUS_IGNORE NULL
typedef void *handle; // a communicator, a datatype or an operation
int MPI_Init(int *, char ***);
int MPI_Finalize(void);
int MPI_Abort(handle, int);
int MPI_Comm_rank(handle, int *);
int MPI_Comm_size(handle, int *);
int MPI_Send(const void *, int, handle, int, int, handle);
int MPI_Recv(void *, int, handle, int, int, handle, void *);
int MPI_Sendrecv(const void *, int, handle, int, int, void *, int, handle, int, int, handle, void *);
int MPI_Barrier(handle);
int MPI_Bcast(void *, int, handle, int, handle);
int MPI_Scatter(const void *, int, handle, void *, int, handle, int, handle);
int MPI_Gather(const void *, int, handle, void *, int, handle, int, handle);
int MPI_Allreduce(const void *, void *, int, handle, handle, handle);
double MPI_Wtime(void);
#endif

#define WORLD MPI_COMM_WORLD

enum { LEAST_SAMPLES = 9, PATIENCE = 10 };
enum test { PING_PONG, BARRIER, BROADCAST, SCATTER, GATHER, ALLREDUCE, HALO };
static const char *const names[] = {"ping-pong", "barrier", "broadcast", "scatter", "gather", "allreduce", "halo"};

static int rank, ranks;
static int count, each; // elements of a message, and of a rank's part
static int neighbour;   // of the last exchange of halos
static double *out, *in;

static void fail(const char *why) {
	fprintf(stderr, "rank %d: %s\n", rank, why);
	MPI_Abort(WORLD, 1);
}

static double *resize(double *v, size_t n) {
	if (!(v = realloc(v, (n + 1) * sizeof *v))) fail("out of memory");
	return v;
}

static double value(int of, int i) { return (of + 1.0) * (i + 1.0); }

static void call(enum test test) {
	switch (test) {
	case PING_PONG:
		if (rank == 0) MPI_Send(out, count, MPI_DOUBLE, ranks - 1, 0, WORLD);
		if (rank == 0 || rank == ranks - 1) MPI_Recv(in, count, MPI_DOUBLE, ranks - 1 - rank, 0, WORLD, MPI_STATUS_IGNORE);
		if (rank == ranks - 1) MPI_Send(out, count, MPI_DOUBLE, 0, 0, WORLD);
		break;
	case BARRIER: MPI_Barrier(WORLD); break;
	case BROADCAST: MPI_Bcast(out, count, MPI_DOUBLE, 0, WORLD); break;
	case SCATTER: MPI_Scatter(out, each, MPI_DOUBLE, in, each, MPI_DOUBLE, 0, WORLD); break;
	case GATHER: MPI_Gather(out, each, MPI_DOUBLE, in, each, MPI_DOUBLE, 0, WORLD); break;
	case ALLREDUCE: MPI_Allreduce(MPI_IN_PLACE, out, count, MPI_DOUBLE, MPI_SUM, WORLD); break;
	case HALO:
		for (int step = 0; step < 2; step++) {
			int peer = step == 0 ? rank ^ 1 : 2 * rank - (rank ^ 1);
			if (peer < 0 || peer >= ranks) continue;
			MPI_Sendrecv(out, count, MPI_DOUBLE, peer, 0, in, count, MPI_DOUBLE, peer, 0, WORLD, MPI_STATUS_IGNORE);
			neighbour = peer;
		}
	}
}

static int is_right(enum test test, int i) {
	switch (test) {
	case PING_PONG: return (rank != 0 && rank != ranks - 1) || in[i] == value(ranks - 1 - rank, i);
	case BROADCAST: return out[i] == value(0, i);
	case SCATTER: return i >= each || in[i] == value(0, rank * each + i);
	case GATHER: return rank != 0 || in[i] == value(i / each, i % each);
	case ALLREDUCE: return out[i] == value(ranks * (ranks + 1) / 2 - 1, i);
	case HALO: return in[i] == value(neighbour, i);
	default: return 1;
	}
}

static void verify(enum test test) {
	for (int i = 0; i < each * ranks; i++) out[i] = value(rank, i), in[i] = 0;
	call(test);
	for (int i = 0; i < count; i++)
		if (!is_right(test, i)) fail("wrong result");
}

static int ascending(const void *a, const void *b) {
	double x = *(const double *)a, y = *(const double *)b;
	return (x > y) - (x < y);
}

static double measure(enum test test, double seconds) {
	verify(test);
	double weight = test != PING_PONG ? 1 : rank == 0 ? 0.5 : 0;
	double *samples = NULL, began = MPI_Wtime(), spent = 0;
	int n = 0;
	while (spent < PATIENCE && (spent < 1 || n < LEAST_SAMPLES)) {
		int calls = n / 4 + 1;
		samples = resize(samples, n + calls + 1);
		double *batch = samples + n;
		for (int i = 0; i < calls; i++) {
			if (test != PING_PONG && test != BARRIER) MPI_Barrier(WORLD);
			double start = MPI_Wtime();
			call(test);
			batch[i] = (MPI_Wtime() - start) * 1e6 * weight;
		}
		batch[calls] = (MPI_Wtime() - began) / seconds;
		MPI_Allreduce(MPI_IN_PLACE, batch, calls + 1, MPI_DOUBLE, MPI_MAX, WORLD);
		spent = batch[calls];
		n += calls;
	}
	qsort(samples, n, sizeof *samples, ascending);
	double median = samples[n / 2];
	free(samples);
	return median;
}

int main(int argc, char **argv) {
	MPI_Init(&argc, &argv);
	MPI_Comm_rank(WORLD, &rank);
	MPI_Comm_size(WORLD, &ranks);
	int most = 0;
	for (int i = 3; i < argc; i += 2)
		if (atoi(argv[i]) > most) most = atoi(argv[i]);
	out = resize(NULL, most / 8 + ranks);
	in = resize(NULL, most / 8 + ranks);
	measure(BARRIER, 0.1); // ranks that start on the same core spin against each other until one is moved
	for (int i = 2; i + 1 < argc; i += 2) {
		enum test test = PING_PONG;
		while (strcmp(names[test], argv[i]) != 0)
			if (test++ == HALO) fail("unknown test");
		count = atoi(argv[i + 1]) / 8;
		each = (count + ranks - 1) / ranks;
		double median = measure(test, atof(argv[1]));
		if (rank == 0) printf("median %f\n", median);
	}
	MPI_Finalize();
	return 0;
}
