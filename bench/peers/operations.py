"""Halorun's operations with OpenCV, as a Python user would write them."""
import base64, cv2, numpy as np

def gray(x): return x if x.ndim == 2 else cv2.cvtColor(x, cv2.COLOR_BGR2GRAY)
def colour(x): return x if x.ndim == 3 else cv2.cvtColor(x, cv2.COLOR_GRAY2BGR)

def keep(channel):
    def f(x):
        x = colour(x)
        y = np.zeros_like(x)
        y[:, :, channel] = x[:, :, channel]
        return y
    return f

def matrix(rgb):
    m = np.array(rgb)[::-1, ::-1].copy()
    return lambda x: cv2.transform(colour(x), m)

def table(f):
    lut = np.array([int(f(v) + 0.5) for v in range(256)], np.uint8)
    return lambda x: cv2.LUT(x, lut)

def kernel(a):
    k = np.array([[float(v) for v in row.split(",")] for row in a["kernel"].split(";")])
    if a["normalize"] and k.sum() != 0:
        k /= k.sum()
    k *= a["scale"]
    return lambda x: cv2.filter2D(x, -1, k, delta=a["delta"])

def unsharp(a):
    def f(x):
        blurred = cv2.GaussianBlur(x, (a["size"],) * 2, a["sigma"])
        mixed = cv2.addWeighted(x, 1 + a["amount"], blurred, -a["amount"], 0)
        return np.where(cv2.absdiff(x, blurred) > a["threshold"], mixed, x) if a["threshold"] else mixed
    return f

def morphology(kind):
    def of(a):
        shape = {"ellipse": cv2.MORPH_ELLIPSE, "cross": cv2.MORPH_CROSS}.get(a.get("shape"), cv2.MORPH_RECT)
        element = cv2.getStructuringElement(shape, (a["width"] or a["size"], a["height"] or a["size"]))
        return lambda x: cv2.morphologyEx(x, kind, element)
    return of

def threshold(a, more=0):
    kind = getattr(cv2, "THRESH_" + a["type"].upper().replace("-", "_")) | more
    return lambda x: cv2.threshold(gray(x), a.get("value", 0), a["max"], kind)[1]

def derivative(f): return lambda x: cv2.convertScaleAbs(f(gray(x)))
def axis(a): return int(a["axis"] == "x"), int(a["axis"] == "y")
def levels(a): return a["levels"] - 1

def resize(a):
    light, kind = a["light"] == "linear", a["filter"].replace("-", "_").upper()
    if light or kind == "LANCZOS3":
        raise SystemExit("OpenCV has neither filter=lanczos3 nor light=linear")
    return lambda x: cv2.resize(x, a["out"], interpolation=getattr(cv2, "INTER_" + kind))

def crop(a):
    def f(x):
        top, left = a["y"] % x.shape[0], a["x"] % x.shape[1]
        return x[top:top + a["out"][1], left:left + a["out"][0]]
    return f

def border(a):
    sides = [a["all"] if a[s] < 0 else a[s] for s in ("top", "bottom", "left", "right")]
    return lambda x: cv2.copyMakeBorder(x, *sides, getattr(cv2, "BORDER_" + a["type"].replace("-", "").upper()), value=colour_of(a))

def colour_of(a):
    v = [float(v) for v in a["value"].split(";")]
    return v[::-1] if len(v) == 3 else v * 4

def warp(matrix):
    return lambda a: lambda x: cv2.warpAffine(x, matrix(a, x), a["out"], borderValue=colour_of(a))

def rotation(a, x):
    h, w = x.shape[:2]
    m = cv2.getRotationMatrix2D(((w - 1) / 2, (h - 1) / 2), -a["angle"], 1)
    m[:, 2] += (a["out"][0] - w) / 2, (a["out"][1] - h) / 2
    return m

def rotate(a):
    turns = {0: None, 90: cv2.ROTATE_90_CLOCKWISE, 180: cv2.ROTATE_180, 270: cv2.ROTATE_90_COUNTERCLOCKWISE}
    angle = a["angle"] % 360
    if angle not in turns:
        return warp(rotation)(a)
    return lambda x: cv2.rotate(x, turns[angle]) if angle else x

def overlay(a):
    data = a["picture"] + "=" * (-len(a["picture"]) % 4)
    over = cv2.imdecode(np.frombuffer(base64.urlsafe_b64decode(data), np.uint8), cv2.IMREAD_UNCHANGED)
    if a["at"] != "top-left" or over.ndim < 3 or over.shape[2] < 4:
        raise SystemExit("only a coloured PNG with alpha at the top left")
    def f(x):
        part = x[a["y"]:a["y"] + len(over), a["x"]:a["x"] + len(over[0])]
        weight = over[:, :, 3:] / 255 * a["opacity"]
        part[:] = np.rint(part * (1 - weight) + over[:, :, :3] * weight)
        return x
    return f

def thumbnail(a):
    return resize(a | {"filter": "area"}) # OpenCV has no lanczos3

SHARPEN = np.array([[-1, -1, -1], [-1, 9, -1], [-1, -1, -1]], np.float64)
EMBOSS = np.array([[-2, -1, 0], [-1, 1, 1], [0, 1, 2]], np.float64)

OPERATIONS = {
    "gray": lambda a: gray, "rgb": lambda a: colour,
    "edges": lambda a: lambda x: cv2.Canny(gray(x), a["low"], a["high"], L2gradient=a["l2"]),
    "sharpen": lambda a: lambda x: cv2.filter2D(cv2.GaussianBlur(x, (5, 5), 0), -1, SHARPEN),
    "blur": lambda a: lambda x: cv2.GaussianBlur(x, (a["size"],) * 2, a["sigma"]),
    "sketch": lambda a: derivative(lambda g: cv2.Laplacian(g, cv2.CV_16S)),
    "invert": lambda a: cv2.bitwise_not,
    "brightness-contrast": lambda a: lambda x: cv2.convertScaleAbs(x, alpha=a["alpha"], beta=a["beta"]),
    "red": lambda a: keep(2), "green": lambda a: keep(1), "blue": lambda a: keep(0),
    "hsv": lambda a: lambda x: cv2.cvtColor(colour(x), cv2.COLOR_BGR2HSV),
    "heatmap": lambda a: lambda x: cv2.applyColorMap(gray(x), cv2.COLORMAP_JET),
    "conv": kernel,
    "box": lambda a: lambda x: cv2.blur(x, (a["size"],) * 2),
    "median": lambda a: lambda x: cv2.medianBlur(x, a["size"]),
    "bilateral": lambda a: lambda x: cv2.bilateralFilter(x, a["d"], a["color"], a["space"]),
    "unsharp": unsharp,
    "emboss": lambda a: lambda x: cv2.filter2D(x, -1, EMBOSS),
    "erode": morphology(cv2.MORPH_ERODE), "dilate": morphology(cv2.MORPH_DILATE), "open": morphology(cv2.MORPH_OPEN),
    "close": morphology(cv2.MORPH_CLOSE), "gradient": morphology(cv2.MORPH_GRADIENT), "tophat": morphology(cv2.MORPH_TOPHAT),
    "blackhat": morphology(cv2.MORPH_BLACKHAT),
    "equalize": lambda a: lambda x: cv2.equalizeHist(gray(x)),
    "threshold": threshold, "otsu": lambda a: threshold(a, cv2.THRESH_OTSU),
    "autocontrast": lambda a: lambda x: cv2.normalize(x, None, 0, 255, cv2.NORM_MINMAX),
    "gamma": lambda a: table(lambda v: 255 * (v / 255) ** (1 / a["value"])),
    "posterize": lambda a: table(lambda v: 255 * int(v * levels(a) / 255 + 0.5) / levels(a)),
    "sepia": lambda a: matrix([[0.393, 0.769, 0.189], [0.349, 0.686, 0.168], [0.272, 0.534, 0.131]]),
    "saturation": lambda a: matrix(a["factor"] * np.eye(3) + (1 - a["factor"]) * np.array([[0.299, 0.587, 0.114]] * 3)),
    "colormap": lambda a: lambda x: cv2.applyColorMap(gray(x), getattr(cv2, "COLORMAP_" + a["name"].upper().replace("-", "_"))),
    "sobel": lambda a: derivative(lambda g: cv2.Sobel(g, cv2.CV_16S, *axis(a), ksize=a["size"])),
    "scharr": lambda a: derivative(lambda g: cv2.Scharr(g, cv2.CV_16S, *axis(a))),
    "resize": resize, "thumbnail": thumbnail, "overlay": overlay, "crop": crop, "border": border, "rotate": rotate,
    "flip": lambda a: lambda x: cv2.flip(x, int(a["axis"] == "x")),
    "transpose": lambda a: cv2.transpose,
    "affine": warp(lambda a, x: np.array([[float(v) for v in row.split()] for row in a["matrix"].split(";")])),
    "pyrdown": lambda a: cv2.pyrDown, "pyrup": lambda a: cv2.pyrUp,
    "laplacian": lambda a: derivative(lambda g: cv2.Laplacian(g, cv2.CV_16S, ksize=a["size"])),
}

def chain(job):
    """Returns the functions of all operations, in order."""
    return [OPERATIONS[op["name"]](op["args"] | {"out": op["size"]}) for op in job["ops"]]

def read(name, job):
    img = cv2.imread(name, cv2.IMREAD_GRAYSCALE if job["channels"] == 1 else cv2.IMREAD_COLOR)
    if img is None:
        raise SystemExit(f"OpenCV cannot read {name}")
    return img

def write(name, img, job):
    options = []
    if name.endswith(".jpg"):
        options = [cv2.IMWRITE_JPEG_QUALITY, job["quality"]]
    elif name.endswith(".png"):
        options = [cv2.IMWRITE_PNG_COMPRESSION, job["compression"]]
    elif name.endswith(".tif"):
        options = [cv2.IMWRITE_TIFF_COMPRESSION, 1]
    if not cv2.imwrite(name, img, options):
        raise SystemExit(f"OpenCV cannot write {name}")
