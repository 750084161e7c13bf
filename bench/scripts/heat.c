/* The steps of launcher/spmd/heat in C with MPI, without its checkpoints and its picture. */
#include <math.h>
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>

static void swap_halo(int peer, int ranks, double *edge, double *halo, int n) {
	if (peer >= 0 && peer < ranks)
		MPI_Sendrecv(edge, n, MPI_DOUBLE, peer, 0, halo, n, MPI_DOUBLE, peer, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
}

int main(int argc, char **argv) {
	int n = atoi(argv[1]), steps = atoi(argv[2]), rank, ranks;
	MPI_Init(&argc, &argv);
	MPI_Comm_rank(MPI_COMM_WORLD, &rank);
	MPI_Comm_size(MPI_COMM_WORLD, &ranks);

	int top = n * rank / ranks, h = n * (rank + 1) / ranks - top;
	double *now = calloc((h + 2) * n, sizeof *now), *next = calloc((h + 2) * n, sizeof *next), largest = 0;
	for (int i = 1; i < 8; i += 3)
		for (int y = n * i / 10; y <= n * (i + 2) / 10; y++)
			for (int x = n * i / 10; x <= n * (i + 2) / 10; x++)
				if (y >= top && y < top + h)
					now[(y - top + 1) * n + x] = 1;

	for (int step = 0; step < steps; step++) {
		swap_halo(rank - 1, ranks, now + n, now, n);
		swap_halo(rank + 1, ranks, now + h * n, now + (h + 1) * n, n);
		double own = 0;
		for (int y = 1; y <= h; y++)
			for (int i = y * n + 1; i < y * n + n - 1; i++) {
				double mean = (now[i - n] + now[i + n] + now[i - 1] + now[i + 1] + now[i]) * 0.2;
				double change = fabs(mean - now[i]);
				if (change > own)
					own = change;
				next[i] = mean;
			}
		double *old = now;
		now = next;
		next = old;
		MPI_Allreduce(&(double){own}, &largest, 1, MPI_DOUBLE, MPI_MAX, MPI_COMM_WORLD);
	}

	if (rank == 0)
		printf("steps 0 to %d; the largest change is now %.3g\n", steps, largest);
	return MPI_Finalize();
}
