"""Code that exists only as a zip file under `tidegate dev`."""
import io
import zipfile

from support.harness import full_only
from support.registries import BuildCase
from support.serverless import function, template, write

S3 = "@aws-sdk/client-s3"


def zipped(files: dict[str, str | bytes]) -> bytes:
    output = io.BytesIO()
    with zipfile.ZipFile(output, "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return output.getvalue()


def importing(name: str) -> dict[str, str]:
    return {"index.mjs": f"import sdk from '{name}'; export const handler = async () => ({{ statusCode: 200, body: sdk.id }});"}


class ZipFiles(BuildCase):
    @full_only
    def test_node_code_gets_the_sdk_unless_it_has_its_own(self) -> None:
        self.npm.publish(S3, "3.1.0")
        layer = {"Type": "AWS::Serverless::LayerVersion", "Properties": {"ContentUri": "layer.zip"}}
        dev = self.serve({
            "template.yaml": template(
                Hello=function(CodeUri="code.zip"), Layer=layer, Own=function("/own", CodeUri="code.zip", Layers=[{"Ref": "Layer"}])),
            "code.zip": zipped(importing(S3)), "layer.zip": zipped({f"nodejs/node_modules/{S3}/index.js": "exports.id = 'layer';"}),
            f"node_modules/{S3}/index.js": "exports.id = 'outside the zip file';"})
        self.assert_body(dev, S3 + "@3.1.0")
        self.assert_body(dev, "layer", "/own")
        write(self.folder, {"code.zip": zipped(importing("left") | {"package.json": '{"dependencies": {"left": "1"}}'})})
        dev.get("/hello")
        dev.wait_for("pack left into code.zip")

    def test_a_python_package_must_be_packed_although_it_is_listed(self) -> None:
        dev = self.serve({"template.yaml": template(Hello=function(CodeUri="code.zip", Runtime="python3.11")),
                          "code.zip": zipped({"index.py": "import left", "requirements.txt": "left".encode("utf-16")})})
        dev.get("/hello")
        dev.wait_for("pack left into code.zip")
