// Builds or pulls the container image of a function into a folder.
import APIModel
import CloudFormation
import Foundation
import Functions
import Runtime

struct ImageBuilder {
  /// Those without a daemon come first.
  private enum Engine: String, CaseIterable { case buildah, podman, docker }

  private static let engineVariable: String = "TIDEGATE_IMAGE_BUILDER"

  let recipe: BuildRecipe
  let context: BuildContext

  func build(_ image: ImageRecipe) throws -> BuiltFunction {
    var built: BuiltFunction = BuiltFunction(signature: recipe.signature)
    do {
      switch image {
      case .dockerfile(let dockerfile): built.code = try build(from: dockerfile)
      case .registry(let reference): built.code = try pull(reference)
      case .local(let name): built.code = try fetch(name) { try export(name, from: engine(), to: $0) }
      case .files(let path): guard BuildFiles.exists(path) else { throw FunctionError("its image \(Shown.text(path)) does not exist") }
      }
    } catch { throw FunctionError("cannot build \(Shown.text(recipe.logicalID)): \(error)") }
    return built
  }

  private func build(from dockerfile: ImageRecipe.Dockerfile) throws -> String {
    let folder: String = BuildFiles.absolute(dockerfile.context)
    let file: String = BuildFiles.absolute(dockerfile.file, in: folder)
    let options: [String] = dockerfile.arguments.map { "--build-arg=" + $0 } + (dockerfile.target.map { ["--target=" + $0] } ?? [])
    let identity: [String] = ["image", folder, file] + options
    if BuildFiles.isFolder(folder + "/.tidegate"), BuildFiles.text(folder + "/.dockerignore")?.contains(".tidegate") != true {
      context.note("warning: add .tidegate to \(BuildFiles.shown(folder + "/.dockerignore")), or the image may contain earlier builds")
    }
    return try context.result(of: identity, inputs: [folder, file]) { output in
      guard BuildFiles.isFile(file) else { throw FunctionError("its Dockerfile \(Shown.text(BuildFiles.shown(file))) does not exist") }
      let engine: Engine = try engine()
      let tag: String = "localhost/tidegate:" + context.cache.digest(identity)
      let start: [String] = [engine.rawValue, "build"] + (engine == .buildah ? ["--layers"] : [])
      // In OCI's format, these tools would ignore a Dockerfile's SHELL.
      let format: [String: String] = ["BUILDAH_FORMAT": "docker"]
      let arguments: [String] = start + options + ["--tag", tag, "--file", file, folder]
      let state: [String] = [folder, file].map { BuildFiles.fingerprint($0, skipping: BuildContext.generatedNames) }
      _ = try context.rememberingFailure(identity + state) { try context.run(ExternalCommand(arguments, in: folder, adding: format)) }
      try export(tag, from: engine, to: output)
      return []
    }
  }

  private func pull(_ reference: ImageReference) throws -> String {
    // An address that is made from the account id has the dummy one here, and asking AWS for it cannot succeed.
    guard !reference.host.hasPrefix(ExecuteAPISettings().account + ".dkr.ecr.") else {
      let step: String = "build it, save it with `docker save --output image.tar`, and pass --code"
      throw FunctionError("its image is in the registry of your AWS account; \(step) \(Shown.text(recipe.logicalID))=image.tar")
    }
    return try fetch(reference.description) { output in
      if ExternalCommand.locate("skopeo").isEmpty, let engine = try? engine() {
        try context.run(ExternalCommand([engine.rawValue, "pull", reference.description]))
        return try export(reference.description, from: engine, to: output)
      }
      context.progress("Pulling \(reference)")
      _ = try ImagePuller(reference, from: [ImageRegistry(name: reference.host)]).pull(into: output)
    }
  }

  /// A tag may have moved, so each command fetches it once. An image that is named by its digest stays in the cache.
  private func fetch(_ name: String, fill: (String) throws -> Void) throws -> String {
    let marker: [String] = name.contains("@") ? [] : [context.sessionFolder].compactMap { $0 }.map { $0 + "/images/started" }
    for path in marker { try BuildFiles.write("", to: path) }
    defer { context.inputs = context.inputs.filter { !$0.hasSuffix("/images/started") } }
    return try context.result(of: ["image", name], inputs: marker) { output in
      try fill(output)
      return []
    }
  }

  private func export(_ name: String, from engine: Engine, to folder: String) throws {
    guard engine == .docker else {
      try context.run(ExternalCommand([engine.rawValue, "push", "--quiet", "--", name, "dir:" + folder]))
      _ = try ImageFiles(folder: folder)
      return
    }
    let archive: String = folder + ".tar"
    defer { BuildFiles.remove(archive) }
    try context.run(ExternalCommand(["docker", "save", "--output", archive, "--", name]))
    _ = try ImageFiles(archive: archive, into: folder)
  }

  private func engine() throws -> Engine {
    if let chosen = ProcessInfo.processInfo.environment[ImageBuilder.engineVariable], !chosen.isEmpty {
      guard let named = Engine(rawValue: chosen) else {
        throw FunctionError("\(ImageBuilder.engineVariable) is \(Shown.text(chosen)); write buildah, podman or docker")
      }
      return named
    }
    guard let found = Engine.allCases.first(where: { !ExternalCommand.locate($0.rawValue).isEmpty }) else {
      throw FunctionError("an image needs buildah, podman or docker on PATH; install one (apt-get install buildah)")
    }
    return found
  }
}
