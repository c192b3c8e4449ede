using System.Buffers.Binary;
using System.Text.Json.Nodes;

namespace RecoverKV.Specs.Release;

/// <summary>The programs that the build runs need no emulation on arm64. Only Windows has that built in.</summary>
public sealed class CodeGeneratorSpec
{
    private const ushort ElfArm64 = 183;
    private const uint MachOUniversal = 0xCAFEBABE;
    private const uint MachOArm64 = 0x0100000C;

    [Theory]
    [InlineData("protoc")]
    [InlineData("grpc_csharp_plugin")]
    public void Every_library_restores_a_generator_for_arm64_on_Linux_and_macOS(string program)
    {
        var restored = RestoredTools().Distinct().ToList();

        Assert.NotEmpty(restored);
        Assert.All(restored, tools =>
        {
            var elf = File.ReadAllBytes(Path.Combine(tools, "linux_arm64", program));
            Assert.Equal(ElfArm64, BinaryPrimitives.ReadUInt16LittleEndian(elf.AsSpan(18)));

            var machO = File.ReadAllBytes(Path.Combine(Directory.GetDirectories(tools, "macosx_*").Single(), program));
            uint Word(int index) => BinaryPrimitives.ReadUInt32BigEndian(machO.AsSpan(4 * index));
            Assert.Equal(MachOUniversal, Word(0));
            // The number of CPUs follows, and then five words for each.
            Assert.Contains(MachOArm64, Enumerable.Range(0, (int)Word(1)).Select(cpu => Word(2 + (5 * cpu))));
        });
    }

    private static IEnumerable<string> RestoredTools() =>
        from project in Directory.GetDirectories(Repository.Root, "RecoverKV.*")
        let file = Path.Combine(project, "obj", "project.assets.json")
        where File.Exists(file)
        let assets = JsonNode.Parse(File.ReadAllText(file))!
        from library in assets["libraries"]!.AsObject()
        where library.Key.StartsWith("Grpc.Tools/", StringComparison.Ordinal)
        select Path.Combine(
            (string)assets["project"]!["restore"]!["packagesPath"]!, (string)library.Value!["path"]!, "tools");
}
