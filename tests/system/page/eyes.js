// Notes all that is written on a canvas, and where. It runs in each document before the page's own scripts, which know nothing of it.
{
  const { prototype } = CanvasRenderingContext2D;
  const { clearRect, drawImage, fillText } = prototype;
  const texts = new WeakMap();

  // Nobody reads what has no size, or is all but transparent.
  const note = (context, text, [x, y], marked) => {
    const { a, b, c, d, e, f } = context.getTransform();
    if (!text || context.globalAlpha < 0.2 || Math.abs(a * d - b * c) < 0.05) return;
    if (!texts.has(context.canvas)) texts.set(context.canvas, []);
    texts.get(context.canvas).push({ text, marked, x: a * x + c * y + e, y: b * x + d * y + f, font: context.font });
  };

  prototype.clearRect = function (...box) {
    texts.delete(this.canvas);
    return clearRect.apply(this, box);
  };
  prototype.fillText = function (text, x, y) {
    note(this, text, [x, y], false);
    return fillText.call(this, text, x, y);
  };
  // Messages are painted once, and copied from then on with their words.
  prototype.drawImage = function (image, x, y, width, height) {
    for (const mark of texts.get(image) ?? []) {
      note(this, mark.text, [x + (width * mark.x) / image.width, y + (height * mark.y) / image.height], true);
    }
    return drawImage.call(this, image, x, y, width, height);
  };

  // The areas of the words that stand still: all but those on messages.
  globalThis.writtenOn = (canvas) => {
    const context = canvas.getContext("2d");
    return texts.get(canvas).filter(({ marked }) => !marked).map(({ text, x, y, font }) => {
      const { width, actualBoundingBoxAscent: above, actualBoundingBoxDescent: below } = Object.assign(context, { font }).measureText(text);
      return { name: text, left: x - width / 2, right: x + width / 2, top: y - above, bottom: y + below };
    });
  };

  // What is written on a cluster: the words of each node and client by its name, and those on messages.
  globalThis.readCluster = (canvas) => {
    const read = { messages: [] };
    let words = [];
    for (const { text, marked, x, y } of texts.get(canvas) ?? []) {
      if (x < 0 || y < 0 || x > canvas.width || y > canvas.height) throw new Error(`${text} lies beyond the edge`);
      if (marked) read.messages.push(text);
      else if (/^[SC]\d+$/.test(text) || text === "network split") words = read[text] = [];
      else words.push(text);
    }
    read.messages.sort();
    return read;
  };
}
