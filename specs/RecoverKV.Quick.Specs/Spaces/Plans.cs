using RecoverKV.Client;
using RecoverKV.Server.Spaces.Control;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Spaces;

/// <summary>Asks a command's handler for its plan, without a node.</summary>
internal static class Plans
{
    public static CommandPlan Of(PoolSurvey survey, PoolCommand command) => command switch
    {
        PoolCommand.Delete delete => SpaceDeletion.Plan(survey, delete),
        PoolCommand.Update update => SpaceUpdate.Plan(survey, update),
        PoolCommand.NewSpace made => SpaceCreation.Plan(survey, made),
        _ => ReplicaMoves.Plan(survey, command),
    };
}
