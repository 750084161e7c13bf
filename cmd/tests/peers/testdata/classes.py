"""classes.py HALORUN: the manual's classify.py agrees with a plain loop, and results may be any tensors."""

import copy
import csv
import importlib
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import timm
import torch
from PIL import Image
from torchvision.transforms.functional import normalize, to_tensor

ROOT = Path(__file__).parents[4]
# These share the example's job, since each import of PyTorch takes seconds.
TENSORS = """
def _pixels(block):
    return torch.from_numpy(block).bfloat16().requires_grad_()

def _rows(images):
    half = torch.full((len(images),), 0.5, dtype=torch.bfloat16, requires_grad=True)
    return {**classify(images.astype("u1")), "half": half, "pair": [(h, h) for h in half], "sparse": half.to_sparse()}
"""


def convert(*arguments: str) -> None:
    subprocess.run([sys.argv[1], "convert", "-n", "1", "--threads", "1", "--python", sys.executable, *arguments], check=True)


page = (ROOT / "docs/jobs/models.md").read_text().replace("\\\n", "")
Path("classify.py").write_text(re.findall(r"```python classify.py\n(.*?)```", page, re.DOTALL)[0] + TENSORS)
*resizing, function = shlex.split(re.findall(r"photos/ classes.parquet (.*)", page)[0])
Path("photos").mkdir()
for name in "camera.png", "coffee.png", "rocket.jpg":
    shutil.copy(ROOT / "testdata" / name, "photos")

convert("--format", "png", "photos/", "small/", *resizing)
convert("photos/", "classes.csv", *resizing, "python:file=@classify.py,function=_pixels,block=whole", function + ",function=_rows")
rows = list(csv.DictReader(Path("classes.csv").read_text().splitlines()))
assert len(rows) == 3 and rows[1]["label"] == "espresso", rows

torch.set_num_threads(1)
model = timm.create_model("resnet18.a1_in1k", pretrained=True).eval()
for row in rows:
    pixels = to_tensor(Image.open(f"small/{Path(row['picture']).stem}.png"))
    scores = model(normalize(pixels, model.pretrained_cfg["mean"], model.pretrained_cfg["std"])[None]).softmax(1)
    assert row["label"] == timm.data.ImageNetInfo().index_to_description(scores.argmax().item()), row
    assert abs(float(row["score"]) - scores.max().item()) < 1e-4, row
    assert row["half"] == row["pair2"] == row["sparse"] == "0.5", row

# A notebook's model is known by its weights, and not by their addresses, which differ in a new kernel.
sys.path.append(str(ROOT / "packaging/python"))
save = importlib.import_module("halorun._pickling").save
first, second = (copy.deepcopy(model.bn1).bfloat16() for _ in range(2))
assert save(first, Path.cwd()) == save(second, Path.cwd())
second.weight.data[-1] += 1
assert save(first, Path.cwd()) != save(second, Path.cwd())
