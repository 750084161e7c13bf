"""Usage: distributed_dask.py TASK ARGUMENT...

The peer of BenchmarkBesideDask, BenchmarkStragglers and BenchmarkLimitedLinks. Halorun takes the function median from
this file, so the tasks import dask themselves.
"""
import asyncio
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import numpy as np
import scipy.ndimage

CHUNK, PORT = 1024, 8786
FOLDER = Path(__file__).parent

def median(block: np.ndarray) -> np.ndarray:
    return scipy.ndimage.median_filter(block, size=3, mode="mirror")

def new_array(name: str, shape: tuple[int, int]) -> Any:
    import zarr
    codec = zarr.codecs.BloscCodec(cname="zstd", clevel=1, shuffle="shuffle")
    return zarr.create_array(FOLDER / name, shape=shape, chunks=(CHUNK, CHUNK), dtype="u2", compressors=codec, dimension_names=("y", "x"), overwrite=True)

async def write(rows: str) -> None:
    """Writes the inputs: bright cells with a camera's noise."""
    random = np.random.default_rng(1)
    cells = scipy.ndimage.gaussian_filter(random.random((CHUNK, CHUNK)), 6, mode="wrap") > 0.513
    chunk = random.poisson(np.where(cells, 1000, 150)).astype("u2")
    jobs = {"gaussian": (int(rows), 8192), "function": (int(rows) // 2, 4096)}
    eighths = {f"{name}-eighth": (height // 8, width) for name, (height, width) in jobs.items()}
    for name, (height, width) in {"tiny": (64, 64), **jobs, **eighths}.items():
        new_array(f"{name}.zarr", (height, width))[:] = np.tile(chunk, (height // CHUNK + 1, 8))[:height, :width]

def quiet_server(address: str) -> dict[str, Any]:
    """Returns the arguments of a scheduler or worker, and turns off the monitoring that would use up a small host."""
    import dask
    import dask_image.ndfilters  # noqa: F401 - importing belongs to the start
    import distributed.utils
    import zarr  # noqa: F401
    admin = {"tick.interval": "1s", "tick.limit": "1h", "system-monitor.interval": "10s", "system-monitor.gil.enabled": False}
    worker = {"profile.enabled": False, "memory.monitor-interval": "10s", "http.routes": []}
    for part, settings in ("admin", admin), ("worker", worker), ("scheduler", {"http.routes": []}):
        dask.config.set({f"distributed.{part}.{key}": value for key, value in settings.items()})
    distributed.utils.get_ip.__defaults__ = address, PORT  # otherwise it looks for a route to a public server
    return {"host": address, "dashboard": False, "dashboard_address": f"{address}:0"}

async def work(head: str, address: str) -> None:
    from distributed import Worker
    async with Worker(f"{head}:{PORT}", nthreads=1, memory_limit=0, **quiet_server(address)) as worker:
        await worker.finished()

def tasks_of(job: str, output: str) -> Any:
    import dask.array as da
    from dask_image.ndfilters import gaussian_filter
    source = str(FOLDER / f"{job}.zarr")
    if job == "function":
        result = da.from_zarr(source).map_overlap(median, depth=1, boundary="none", meta=np.empty((0, 0), "u2"))
    else:
        result = gaussian_filter(da.from_zarr(source, chunks=2 * CHUNK), 2, mode="mirror")  # larger tasks suit dask
    return da.store(result, new_array(output, result.shape), lock=False, compute=False)

def served_tasks(head: str) -> Any:
    """Returns the job "function" on files that only the head has."""
    import dask
    import dask.array as da
    dask.config.set({"optimization.annotations.fuse": False, "optimization.fuse.active": False})
    with dask.annotate(workers=[head]):
        blocks = da.from_zarr("/tmp/function.zarr")
    result = blocks.map_overlap(median, depth=1, boundary="none", meta=np.empty((0, 0), "u2"))
    target = new_array("/tmp/served.zarr", result.shape)
    with dask.annotate(workers=[head]):
        return da.store(result, target, lock=False, compute=False)

async def run(jobs: str, head: str, *others: str) -> None:
    """Starts a cluster on hosts with these addresses. Prints an empty line then, and the seconds of each job."""
    for address in head, *others:
        login = [] if address == head else ["ssh", "-n", address]
        await asyncio.create_subprocess_exec(*login, sys.executable, __file__, "work", head, address, stdout=subprocess.DEVNULL)

    from distributed import Client, Scheduler
    async with Scheduler(port=PORT, **quiet_server(head)) as scheduler, Client(scheduler.address, asynchronous=True) as client:
        await client.wait_for_workers(1 + len(others))
        await client.compute(tasks_of("tiny", f"dask-tiny-{len(others)}.zarr"))
        print(flush=True)
        for job in jobs.split(","):
            began = time.monotonic()
            output = "/tmp/served.zarr" if job == "served" else f"dask-{job}-{len(others)}.zarr"
            await client.compute(served_tasks(head) if job == "served" else tasks_of(job, output))
            print(time.monotonic() - began, flush=True)
            shutil.rmtree(FOLDER / output)

if __name__ == "__main__":
    os.environ.update(OMP_NUM_THREADS="1", BLOSC_NTHREADS="1")
    asyncio.run(globals()[sys.argv[1]](*sys.argv[2:]))
