using System.Text;
using System.Text.Json;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;
using RecoverKV.Simulation;

namespace RecoverKV.Fuzz;

/// <summary>The catalogue of key spaces, and the frames of the links between their nodes. What is accepted must also
/// be usable, and fit to be sent on.</summary>
internal static class SpaceTargets
{
    private static readonly NodeRecord Node = new("n1", "127.0.0.1:1", "west") { Version = 1 };
    private static readonly SpaceRecord Space = new(Guid.AllBitsSet, "a", SpacePhase.Open, 1 << 24, ["n1", "n2"]);

    public static IEnumerable<Target> All =>
    [
        Json("space catalogue", Delta, delta => Use(delta)),
        Json("space catalogue key", Record, record => Use(new CatalogueDelta(Guid.Empty, 0, 1, [Space, record]))),
        Json("space link call", Call, call => Use((call as NodeCall.Sync)?.Delta)),
        Json("space link response", Response, response => Use(response.Delta, response.Report)),
        Messages(),
    ];

    /// <summary>Texts that mean something in JSON.</summary>
    public static IReadOnlyList<byte[]> JsonWords { get; } =
    [
        .. """null null, ,null {} {}, [] "" - 1e99 0.5 9223372036854775807 \u0000 \ud800 ../""".Split(' ')
            .Select(Encoding.UTF8.GetBytes),
    ];

    private static Target Json<T>(string name, Func<Prng, T> valid, Action<T> use) => new(
        name,
        random => NodeJson.Encode(valid(random)),
        bytes =>
        {
            var value = NodeJson.Decode<T>(bytes);
            use(value);
            try
            {
                NodeJson.Encode(value);
            }
            catch (JsonException e)
            {
                throw new InvalidDataException("It was accepted, but cannot be written.", e);
            }
        },
        e => e is JsonException)
    {
        Words = JsonWords,
        // The serializer builds the metadata of a type when it first meets it.
        Fixed = 512 * 1024,
    };

    private static Target Messages()
    {
        var types = Targets.TypesOf<PeerMessage>().ToList();
        return new Target(
            "space link message",
            random =>
            {
                var message = (PeerMessage)new Arbitrary(random).Of(random.Pick(types));
                var body = PeerCodec.Encode(new PeerEnvelope(Targets.SomeHeader(random), message));
                return [.. MessageFrame.Head(random.Guid(), message), .. body];
            },
            bytes => MessageFrame.Decode(bytes),
            e => e is FormatException)
        {
            // As for control messages.
            Fixed = 512 * 1024,
        };
    }

    private static CatalogueRecord Record(Prng random) => random.OneOf<CatalogueRecord>(
        Node, Space, Space.Delete(),
        Space with { Id = random.Guid(), Name = "b", Leaving = ["n3"], Planned = ["n1"], EtcdPort = 2, Version = 2 });

    private static CatalogueDelta Delta(Prng random) => new(random.Guid(), 0, 2, [Record(random), Record(random)]);

    private static NodeCall Call(Prng random) => random.OneOf<NodeCall>(
        new NodeCall.Sync(random.Guid(), Delta(random)), new NodeCall.Fetch(1), new NodeCall.Locate(Space.Id),
        new NodeCall.ListNodes(Space.Id), new NodeCall.HandOver(Space.Id, "n2"),
        new NodeCall.Upload(Space.Id, 9, [1, 2, 3]), new NodeCall.Prepare(Space.Id, 9, "ann", [1], true, "root"));

    private static NodeResponse Response(Prng random) => random.OneOf(
        new NodeResponse("it failed"),
        new NodeResponse { Service = Service.Full, Nodes = ["n1"] },
        new NodeResponse { Delta = Delta(random) },
        new NodeResponse { Report = new(2, "west", 9, 1, [1], [new(Space.Id) { Leads = true, Members = ["n1"] }]) });

    private static void Use(CatalogueDelta? delta, NodeReport? report = null)
    {
        var catalogue = Catalogue.Empty.With(delta ?? new CatalogueDelta(Guid.Empty, 0, 1, [Space]));
        var survey = new PoolSurvey(catalogue, [new SurveyedNode(Node, true, report)]);
        survey.DescribeNodes();
        foreach (var space in catalogue.ById.Values)
        {
            survey.Describe(space);
            if (space.Name.AsSpan().ContainsAny("/\\\0"))
                throw new InvalidDataException($"\"{space.Name}\" cannot be the name of a replica's directory.");
        }
    }
}
