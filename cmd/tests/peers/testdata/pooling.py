"""pooling.py HALORUN: a small U-Net gives the same values in padded batches as on the whole image."""

import functools
import subprocess
import sys

import numpy as np
import onnxruntime
from onnx import numpy_helper, parser

NETWORK = """
<ir_version: 8, opset_import: ["": 17]>
net (float[n, 1, h, w] x) => (float[n, 2, h, w] y) {
    fine = Conv<pads = [1, 1, 1, 1]>(x, down)
    pooled = MaxPool<kernel_shape = [2, 2], strides = [2, 2]>(fine)
    coarse = ConvTranspose<strides = [2, 2]>(pooled, up)
    y = Add(fine, coarse)
}
"""


@functools.cache
def session() -> onnxruntime.InferenceSession:
    model, random = parser.parse_model(NETWORK), np.random.default_rng(1)
    for name, shape in ("down", (2, 1, 3, 3)), ("up", (2, 2, 2, 2)):  # whole numbers make all sums exact
        model.graph.initializer.append(numpy_helper.from_array(random.integers(-9, 9, shape).astype("f4"), name))
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    return onnxruntime.InferenceSession(model.SerializeToString(), options)


def predict(batch: np.ndarray) -> np.ndarray:
    return np.moveaxis(session().run(None, {"x": batch[:, None].astype("f4")})[0], 1, -1)


if __name__ == "__main__":
    image = np.random.default_rng(2).integers(0, 256, (101, 131), "u1")
    np.save("in.npy", image)
    command = [sys.argv[1], "convert", "-n", "2", "--python", sys.executable, "in.npy", "out.npy"]
    op = f"python:file=@{__file__},function=predict,block=32,halo=4,batch=3"
    odd = subprocess.run([*command, op], capture_output=True, text=True, check=False)
    assert odd.returncode and "pad=true" in odd.stderr, odd.stderr
    subprocess.run([*command, op + ",pad=true"], check=True)
    whole = predict(np.pad(image, (4, 5), "reflect")[None])
    np.testing.assert_array_equal(np.load("out.npy"), whole[0, 4:-5, 4:-5])
